#include "tools/cli/store/store_restore.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <iostream>
#include <map>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/job_store/numbering.h"
#include "core/store/backup.h"
#include "core/store/backup_mark.h"
#include "core/store/directory.h"
#include "core/store/files.h"
#include "nodes/replica/directory.h"
#include "nodes/storage/data_directory.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/data_option.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store/store_replica.h"
#include "tools/cli/store/stored_jobs.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {
namespace {

struct LostJob {
  JobId id;
  std::string topic;
  WallTime added;
  bool needs_parts = false;
};

// How the jobs of a backup differ from the jobs that they replace.
struct RestoreEffects {
  std::uint64_t unfinished = 0;  // In the backup.
  bool replaces = false;         // The data directory has a store.
  bool compared = false;         // That store could be read without damage.
  std::vector<LostJob> lost{};   // Unfinished jobs that the backup lacks.
  std::uint64_t repeated = 0;    // Unfinished in the backup, but finished or gone since.
  NodeId other_node{};           // The owner of the store, if it is not the owner of the backup.
};

Result<RestoreEffects> compare_with_backup(const std::filesystem::path& backup,
                                           const std::filesystem::path& data) {
  RestoreEffects effects;
  std::map<JobId, bool> saved;  // Whether the job is unfinished.
  NodeId owner;
  {
    const auto jobs = StoredJobs::read(backup);
    if (!jobs) return fail(jobs.error());
    owner = jobs->owner();
    if (!jobs->sound() || owner.is_zero()) {
      return fail(Code::kStore, "the backup " + backup.string() +
                                    " is damaged; `headrace store check` shows the damage, and "
                                    "`headrace store repair` makes a copy that you can restore");
    }
    const auto listed = jobs->each([&](const job::Job& job) {
      saved[job.id] = !is_terminal(job.state);
      effects.unfinished += is_terminal(job.state) ? 0U : 1U;
    });
    if (!listed) return fail(listed.error());
  }
  std::error_code ignored;
  effects.replaces = std::filesystem::exists(data / "db", ignored);
  if (!effects.replaces) return effects;
  const auto current = StoredJobs::read(data);
  if (!current && current.error().code == Code::kInUse) return fail(current.error());
  if (!current) return effects;
  if (current->owner() != owner) effects.other_node = current->owner();
  effects.repeated = effects.unfinished;
  const auto listed = current->each([&](const job::Job& job) {
    if (is_terminal(job.state)) return;
    const auto found = saved.find(job.id);
    if (found == saved.end()) {
      const bool needs_parts = job.waits() && job.wait->mode != PartsMode::kTakeOver;
      effects.lost.push_back({job.id, std::string(job.topic), job.added, needs_parts});
    }
    effects.repeated -= found != saved.end() && std::exchange(found->second, false) ? 1U : 0U;
  });
  effects.compared = listed && current->sound();
  return effects;
}

// The number of the jobs, and a line for each of the first ones.
std::string describe_lost(const std::vector<LostJob>& lost) {
  constexpr std::size_t kListed = 20;
  auto text = std::to_string(lost.size()) + '\n';
  for (std::size_t i = 0; i < std::min(lost.size(), kListed); ++i) {
    text += "  " + lost[i].id.hex() + "  " + printable(lost[i].topic) + "  added " +
            format_time(lost[i].added) + '\n';
  }
  if (lost.size() > kListed) text += "  and " + std::to_string(lost.size() - kListed) + " more\n";
  return text;
}

std::string describe_restore(const RestoreEffects& effects) {
  auto text = "Unfinished jobs in the backup: " + std::to_string(effects.unfinished) + '\n';
  if (!effects.other_node.is_zero()) {
    return text + "The data directory belongs to another node, " + effects.other_node.hex() +
           ".\nUnfinished jobs that are lost with that node: " + describe_lost(effects.lost);
  }
  if (effects.compared) {
    return text + "Unfinished jobs that the backup lacks, and that are lost: " +
           describe_lost(effects.lost) +
           "Jobs that have finished or moved since the backup, and run again: " +
           std::to_string(effects.repeated) + '\n';
  }
  return text +
         "Jobs that were added after the backup are lost.\n"
         "Jobs that have finished since then run again.\n";
}

const char* describe_restore(ReplicaRestore replica) {
  if (replica == ReplicaRestore::kNone) return "";
  if (replica == ReplicaRestore::kKept)
    return "The node keeps its current replica, so its replica set does not change.\n";
  return "These figures leave out the backup's replica, which is restored but cannot vote.\n"
         "The set's primary rebuilds it. If the other hosts are lost too, start the node\n"
         "and run `headrace replicas recover`.\n";
}

tl::unexpected<Error> restore_failed(const std::filesystem::path& path, const char* what) {
  return fail(Code::kStore, "cannot " + std::string(what) + ' ' + path.string() + ": " +
                                std::generic_category().message(errno));
}

// Root may restore for the daemon's user. Nobody else can give files away.
Result<void> give_to_owner_of(const std::filesystem::path& data,
                              const std::filesystem::path& copy) {
  struct stat owner {};
  if (::geteuid() != 0 || ::stat(data.c_str(), &owner) != 0) return {};
  std::vector<std::filesystem::path> paths{data / "holder"};
  std::error_code ignored;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(copy, ignored)) {
    paths.push_back(entry);
  }
  paths.push_back(copy);
  for (const auto& path : paths) {
    if (::lchown(path.c_str(), owner.st_uid, owner.st_gid) != 0) {
      return restore_failed(path, "change the owner of");
    }
  }
  return {};
}

// The exchange is atomic, so a crash cannot leave a node to start with an empty store.
Result<void> exchange_entries(const std::filesystem::path& from, const std::filesystem::path& to) {
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_EXCHANGE) == 0) return {};
  if (errno == ENOENT && ::rename(from.c_str(), to.c_str()) == 0) return {};
  return restore_failed(to, "replace");
}

// `copy` is the copy of the backup, and receives the files that are replaced.
Result<void> exchange_replicas(const std::filesystem::path& copy,
                               const std::filesystem::path& data) {
  for (const char* entry : {"replica.config", "replica"}) {
    std::error_code unknown;
    Result<void> done;
    if (std::filesystem::exists(copy / entry, unknown)) {
      done = exchange_entries(copy / entry, data / entry);
    } else if (std::filesystem::exists(data / entry, unknown)) {
      done = exchange_entries(data / entry, copy / entry);
    }
    if (!done) return done;
  }
  return {};
}

// Works inside `data`, which may be a mount point or lie in a folder that its user cannot write.
// Returns the directory that holds the replaced store, or an empty path if there was none.
Result<std::filesystem::path> restore_backup(const std::filesystem::path& backup,
                                             const std::filesystem::path& data,
                                             ReplicaRestore replica) {
  std::error_code error;
  const bool existed = std::filesystem::exists(data, error);
  if (auto made = make_directory(data); !made) return fail(made.error());
  const auto hold = DirectoryHold::take(data);
  if (!hold) return fail(hold.error());
  const auto copy = data / "restoring";
  const bool keeps_replica = replica == ReplicaRestore::kKept;
  const auto copied = back_up(backup, copy, job::renumber_copy, [&](const auto& to) {
    if (keeps_replica) return Result<void>();
    return Result<void>(back_up_replica(backup, to, true).and_then([&](const auto&) {
      const hosting::Directory restored(to);
      return restored.mark_damaged(
          restored.damage().value_or("it has been restored, so it may be out of date"));
    }));
  });
  if (!copied) return fail(copied.error());
  // A new directory belongs to the owner of the backup, as the copy does.
  if (struct stat owner{}; !existed && ::stat(copy.c_str(), &owner) == 0 &&
                           ::chown(data.c_str(), owner.st_uid, owner.st_gid) != 0) {
    return restore_failed(data, "change the owner of");
  }
  auto done = give_to_owner_of(data, copy);
  if (done && !keeps_replica) done = hosting::Directory(data).settle();
  if (done && !keeps_replica) done = exchange_replicas(copy, data);
  for (const char* entry : {"identity.key", "db"}) {
    if (done) done = exchange_entries(copy / entry, data / entry);
  }
  if (!done) return fail(done.error());
  std::filesystem::path replaced;
  if (std::filesystem::exists(copy / "db", error) ||
      std::filesystem::exists(copy / "replica", error) ||
      std::filesystem::exists(copy / "identity.key", error)) {
    for (unsigned n = 1; replaced.empty() || std::filesystem::exists(replaced, error); ++n) {
      replaced = data / ("replaced-" + std::to_string(n));
    }
    if (::rename(copy.c_str(), replaced.c_str()) != 0) return restore_failed(copy, "rename");
  } else {
    std::filesystem::remove_all(copy, error);
  }
  if (!sync_path(data)) return restore_failed(data, "write");
  return replaced;
}

// When the backup began. A backup of release 0.3 has no mark, but its files have their times.
std::optional<WallTime> time_of_backup(const std::filesystem::path& backup) {
  if (const auto marked = BackupMark(backup).time()) return marked;
  struct stat file {};
  if (::stat((backup / "db" / "CURRENT").c_str(), &file) != 0) return {};
  return WallTime{std::chrono::seconds{file.st_mtime}};
}

Json restore_json(const std::filesystem::path& data, const std::filesystem::path& replaced,
                  const RestoreEffects& effects) {
  Json lost = Json::array();
  for (const LostJob& job : effects.lost) lost.push_back(job.id.hex());
  return {{"data", data.string()},
          {"replaced", replaced.empty() ? Json() : Json(replaced.string())},
          {"unfinished", effects.unfinished},
          {"lost", effects.compared ? Json(effects.lost.size()) : Json()},
          {"lost_ids", effects.compared ? lost : Json()},
          {"repeated", effects.compared ? Json(effects.repeated) : Json()}};
}

}  // namespace

int run_store_restore(const Arguments& arguments) {
  Options options(
      "store restore", "BACKUP [OPTION...]",
      "Put a copy of BACKUP into the data directory of a stopped node. Jobs that were added after "
      "the backup are lost, and jobs that have finished since then run again.\n\n"
      "The command checks the backup, lists the lost jobs, and asks before it replaces a store. It "
      "keeps the replaced store in the subdirectory replaced-N, and does not change the backup.\n\n"
      "A host of a replica set keeps its current replica if that is intact. Otherwise it gets the "
      "backup's replica, which the set rebuilds, or from which you can recover the set.");
  options.positional("backup");
  declare_data(options);
  options.add()("yes,y", "Do not ask for confirmation.");
  options.example("headrace store restore /backup/monday --config /etc/headrace/node.toml");
  if (const auto code = options.parse(arguments)) return *code;
  const auto data = stored_data_of(options);
  if (!data) return options.wrong(data.error().message);
  const auto backup = runtime::data_directory(options.text("backup"));
  if (backup.empty()) return options.wrong("BACKUP must not be empty");
  if (std::error_code unknown; std::filesystem::equivalent(backup, *data, unknown)) {
    return options.wrong(
        "BACKUP is the data directory itself; name the directory to restore into "
        "with --data or --config");
  }

  transport::raise_file_limit();
  const auto effects = compare_with_backup(backup, *data);
  if (!effects) return ended(options, effects.error());
  const auto replica = plan_replica_restore(backup, *data);
  if (!replica) return failure(replica.error());
  if (!options.json())
    std::cout << describe_restore(*effects) << describe_restore(*replica) << std::flush;
  if (const auto parents = std::ranges::count_if(effects->lost, &LostJob::needs_parts);
      parents > 0) {
    print_warning("the lost jobs include " +
                  count_of(static_cast<std::uint64_t>(parents), "parent") +
                  " with `parts`; add each such workflow again as a whole, because a parent alone "
                  "would run without its parts");
  }
  if (effects->replaces && !options.has("yes")) {
    if (const auto code = confirm(options, "replace the store in " + data->string())) return *code;
  }
  const auto replaced = restore_backup(backup, *data, *replica);
  if (!replaced) return ended(options, replaced.error());
  const auto made = time_of_backup(backup);
  if (const auto noted = made ? note_backup(*data, *made) : Result<void>(); !noted)
    print_warning("`headrace status` will not know of this backup: " + noted.error().message);
  if (options.json()) {
    auto json = restore_json(*data, *replaced, *effects);
    if (*replica != ReplicaRestore::kNone)
      json["replica"] = *replica == ReplicaRestore::kKept ? "kept" : "restored";
    std::cout << line(json) << '\n';
    return kDone;
  }
  std::cout << "Restored " << data->string() << ". You can now start the node.\n";
  if (!replaced->empty()) std::cout << "The replaced store is in " << replaced->string() << ".\n";
  if (!effects->lost.empty() && !replaced->empty()) {
    if (effects->lost.size() > limits::kFindLimit) {
      std::cout << "The next command lists only " << limits::kFindLimit << " of the "
                << effects->lost.size() << " lost jobs, because a list can be no longer.\n";
    }
    std::cout << "To see the lost jobs with their parameters, run:\n  headrace job list --data "
              << shell_word(replaced->string())
              << " --state queued,delayed,active --newest --json --limit "
              << std::min<std::size_t>(effects->lost.size(), limits::kFindLimit) << '\n';
  }
  return kDone;
}

}  // namespace headrace::cli
