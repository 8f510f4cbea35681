#include "tools/cli/store/store_replica.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/store/directory.h"
#include "core/store/live_check.h"
#include "nodes/replica/directory.h"
#include "nodes/threads/poll.h"
#include "tools/cli/command.h"
#include "tools/cli/store/stored_jobs.h"

namespace headrace::cli {
namespace {

// A copy must stay byte-equal to the other replicas, so only a recovery renumbers and repairs jobs.
Result<void> leave_replica_rows(Store& /*copy*/) { return {}; }

// Returns whether `from` has a replica.
Result<bool> copy_remembered_set(const hosting::Directory& from, const hosting::Directory& to) {
  const auto config = from.remembered();
  return (config ? to.remember(*config) : Result<void>()).and_then([&] {
    return from.has_replica();
  });
}

bool is_held_by_a_node(const std::filesystem::path& data) {
  const auto hold = DirectoryHold::share(data);
  return !hold && hold.error().code == Code::kInUse;
}

}  // namespace

std::string ReplicaFreshness::warning() const {
  const auto work = "the work that the replica set " + printable(set) + " has accepted" +
                    (fresh_at ? " since " + format_time(*fresh_at) : " recently");
  switch (state) {
    case State::kFresh: break;
    case State::kBehind:
      return "this host has not caught up with a primary, so its replica is stale and may lack " +
             work;
    case State::kStopped:
      return "this host is stopped, so its replica is stale and may lack " + work;
  }
  return {};
}

ReplicaFreshness await_fresh_replica(const std::filesystem::path& data, WallTime began,
                                     Millis patience) {
  using State = ReplicaFreshness::State;
  constexpr Millis kLookEvery{50};
  const hosting::Directory directory(data);
  const auto config = directory.remembered();
  if (config ? config->members.size() == 1 : !directory.has_replica().value_or(true)) return {};
  ReplicaFreshness found{State::kStopped, config ? config->name : "of this host",
                         directory.fresh_at()};
  if (!is_held_by_a_node(data)) return found;
  runtime::Poll poll(kLookEvery, deadline_after(runtime::mono_now(), patience));
  for (;;) {
    const bool is_usable = directory.has_replica().value_or(false) && !directory.damage();
    if (const auto time = directory.fresh_at()) found.fresh_at = time;
    // A time in the future was recorded before the clock was set back.
    const bool is_fresh = found.fresh_at >= began && found.fresh_at <= runtime::wall_now();
    found.state = is_usable && is_fresh ? State::kFresh : State::kBehind;
    if (found.state == State::kFresh || !poll.pause()) return found;
  }
}

Result<std::optional<BackupInfo>> back_up_replica(const std::filesystem::path& data,
                                                  const std::filesystem::path& copy,
                                                  bool accepts_damage) {
  const hosting::Directory from(data);
  const hosting::Directory to(copy);
  const auto there = copy_remembered_set(from, to);
  if (!there) return fail(there.error());
  if (!*there) return std::nullopt;
  const auto place = from.place();
  const auto damage = from.damage();
  const auto damaged_row = from.damaged_row();
  const auto made = back_up(from.replica(), to.replica(), leave_replica_rows);
  if (from.place() != place)
    return fail(Code::kStore, "the host replaced its replica during the backup; try again");
  const auto has_damaged_files = [&] {
    return !check_live_files(from.replica() / "db", [](std::size_t) { return true; })
                .value_or("")
                .empty();
  };
  const bool lacks_replica = !made && (damage || damaged_row || has_damaged_files());
  if ((lacks_replica || damaged_row || damage) && !accepts_damage) {
    return fail(Code::kStore,
                "no backup was made, because this host's replica is damaged; back up another host "
                "of the set, or pass --yes to accept a backup that can lack the set's jobs");
  }
  if (lacks_replica) {
    print_warning("the copy lacks the replica, which is damaged; back up another host of the set");
    return std::nullopt;
  }
  if (!made) return fail(Code::kStore, "cannot copy the replica: " + made.error().message);
  if (damaged_row) {
    print_warning("the replica in the copy is damaged; back up another host of the set");
    if (auto marked = to.mark_damaged_row(*damaged_row); !marked) return fail(marked.error());
  }
  return (damage ? to.mark_damaged(*damage) : Result<void>()).map([&] {
    return std::optional(*made);
  });
}

Result<std::optional<Survey>> repair_replica(const std::filesystem::path& data,
                                             const std::filesystem::path& copy) {
  const hosting::Directory from(data);
  const hosting::Directory to(copy);
  const auto there = copy_remembered_set(from, to);
  if (!there) return fail(there.error());
  if (!*there) return std::nullopt;
  const auto done = repair(from.replica(), to.replica(), false,
                           [](Store& rows, bool) { return leave_replica_rows(rows); });
  if (!done && done.error().code == Code::kInvalid) return survey_replica(data);  // No files left.
  if (!done) return fail(done.error());
  return to.mark_damaged("it has been repaired, so it may lack data").map([&] {
    return std::optional(done->before);
  });
}

Result<std::optional<Survey>> survey_replica(const std::filesystem::path& data) {
  const hosting::Directory directory(data);
  const auto there = directory.has_replica();
  if (!there) return fail(there.error());
  if (!*there) return std::nullopt;
  auto found = survey(directory.replica());
  if (!found && found.error().code != Code::kInvalid) return fail(found.error());
  if (!found) {
    Survey empty;
    empty.files.lost = true;
    empty.files.damage.push_back(found.error().message);
    return empty;
  }
  if (const auto why = directory.damage())
    found->files.notes.push_back("its host does not use it: " + *why);
  if (const auto why = directory.damaged_row())
    found->files.damage.push_back("the set's node has met damage in it: " + *why);
  return std::move(*found);
}

Result<ReplicaRestore> plan_replica_restore(const std::filesystem::path& backup,
                                            const std::filesystem::path& data) {
  const auto saved = survey_replica(backup);
  if (!saved) return fail(saved.error());
  const NodeId owner = owner_of_directory(data);
  if (owner.is_zero() || owner == owner_of_directory(backup)) {
    const hosting::Directory directory(data);
    const auto current = survey_replica(data).value_or(std::nullopt);
    // An intact replica holds acknowledged work, and the set's quorum may depend on it.
    if (current && current->sound() && !directory.damage()) return ReplicaRestore::kKept;
    if (!*saved && (current || directory.remembered())) return ReplicaRestore::kKept;
  }
  if (!*saved) return ReplicaRestore::kNone;
  if ((*saved)->sound()) return ReplicaRestore::kRestored;
  return fail(Code::kStore, "the replica in the backup " + backup.string() +
                                " is damaged; `headrace store repair` makes a copy that you can "
                                "restore");
}

}  // namespace headrace::cli
