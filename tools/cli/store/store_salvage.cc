#include "tools/cli/store/store_salvage.h"

#include <fcntl.h>

#include <fstream>
#include <iostream>
#include <map>
#include <unordered_set>

#include "core/base/utf8.h"
#include "nodes/client/connection.h"
#include "nodes/control/replica_survey.h"
#include "nodes/replica/directory.h"
#include "nodes/storage/data_directory.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store/store_kept_replica.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {
namespace {

constexpr Millis kSalvageAnswersWithin{30'000};
constexpr std::size_t kSalvagedAtOnce = 500;
constexpr std::size_t kSalvagedBytesAtOnce = 512 << 10;

// The IDs that earlier runs have added. The set forgets an ID when the job's history expires.
class SalvagedIds final {
 public:
  static Result<SalvagedIds> open(const std::filesystem::path& path) {
    auto file = runtime::PrivateFile::open(path, O_WRONLY | O_CREAT | O_APPEND);
    if (!file) return fail(file.error());
    SalvagedIds ids(std::move(*file));
    std::ifstream in(path);
    for (std::string line; std::getline(in, line);) {
      if (const auto id = JobId::parse(line)) ids.earlier_.insert(*id);
    }
    return ids;
  }

  bool contains(const JobId& id) const { return earlier_.contains(id); }
  // Each line begins with its line feed, so a line that a crash has cut short spoils no other line.
  Result<void> append(const std::vector<NewJob>& jobs) {
    std::string lines;
    for (const NewJob& job : jobs) lines += '\n' + job.id.value_or(JobId{}).hex();
    return file_.write(lines);
  }

 private:
  explicit SalvagedIds(runtime::PrivateFile file) : file_(std::move(file)) {}

  runtime::PrivateFile file_;
  std::unordered_set<JobId> earlier_;
};

struct SalvageReport {
  struct Remark {
    std::optional<JobId> id{};
    std::string reason{};
  };
  std::uint64_t added = 0;     // Includes jobs that the set already had.
  std::uint64_t earlier = 0;   // An earlier run has dealt with them.
  std::uint64_t returned = 0;  // The set has the job that has returned their workflow.
  std::vector<Remark> duplicates{}, failed{}, new_ids{}, parents{};
};

class JobSalvage final {
 public:
  JobSalvage(CallTarget& target, SalvagedIds& done, bool is_same_set)
      : target_(target), done_(done), is_same_set_(is_same_set) {}

  Result<SalvageReport> run(KeptReplica& kept) && {
    for (const auto number : kept.unfinished()) {
      auto found = kept.read(number);
      const auto is_left = is_left_to_set(kept, number);
      if (!is_left) return fail(is_left.error());
      if (found.job.id && (done_.contains(*found.job.id) || done_.contains(spare_id(found)))) {
        ++report_.earlier;
      } else if (*is_left) {
        ++report_.returned;
      } else if (!found.damage.empty()) {
        report_.failed.push_back({found.job.id, found.damage});
      } else if (auto taken =
                     found.parent_in ? leave_out(found, number) : take(std::move(found), number);
                 !taken) {
        return fail(taken.error());
      }
    }
    return flush().map([this] { return std::move(report_); });
  }

 private:
  using Found = KeptReplica::UnfinishedJob;

  // It depends only on the job, so that every run at every former host chooses the same ID.
  static JobId spare_id(const Found& found) {
    const JobId id = found.job.id.value_or(JobId{});
    const auto time = found.generated_at.value_or(WallTime{}).time_since_epoch().count();
    return JobId::from_halves(id.high() ^ static_cast<std::uint64_t>(time), id.low());
  }

  Result<bool> is_in_set(const Found& found, std::uint64_t number) {
    // GetJob would go on to the other owners, and fail if one of them is offline.
    call::FindJobs same{.query = {JobQuery::Detail::kBrief}};
    same.filter.limit = 1;
    same.filter.id_part = found.job.id->hex();
    if (found.generated_at) {
      same.filter.since = *found.generated_at;
      same.filter.until = *found.generated_at + Micros{1};
    }
    if (is_same_set_) {  // The job has the same number there, which saves a search of all jobs.
      same.query.above = number - 1;
      same.query.below = number + 1;
    }
    return ask(target_, std::move(same), kSalvageAnswersWithin).map([](const auto& known) {
      return !known.jobs.empty();
    });
  }

  // A job that the set has either waits for the workflow that it has returned, or returns that
  // workflow again. In both cases, the set needs no job below it.
  Result<bool> is_left_to_set(KeptReplica& kept, std::uint64_t number) {
    for (auto above = kept.returned_by(number); above; above = kept.returned_by(*above)) {
      if (!in_set_.contains(*above)) {
        const auto found = kept.read(*above);
        auto is_there = found.job.id ? is_in_set(found, *above) : false;
        if (!is_there) return is_there;
        in_set_[*above] = *is_there;
      }
      if (in_set_[*above]) return true;
    }
    return false;
  }

  // No call adds a parent together with the outcomes that its parts already have.
  Result<void> leave_out(const Found& parent, std::uint64_t number) {
    return is_in_set(parent, number).map([&](bool is_there) {
      if (is_there) {
        ++report_.added;
      } else {
        report_.parents.push_back({parent.job.id, "the job at " + parent.job.topic +
                                                      " needs its parts in the workflow " +
                                                      parent.parent_in->hex()});
      }
    });
  }

  // The set's node counts its IDs up. After a rollback or a recovery, it may have given the same ID
  // to another job, or may still do so. So such an ID stays only if the set has this very job.
  Result<void> choose_id(Found& found, std::uint64_t number) {
    if (!found.generated_at || !found.job.id) return {};
    const auto is_there = is_in_set(found, number);
    if (!is_there) return fail(is_there.error());
    if (*is_there) return {};
    report_.new_ids.push_back({found.job.id, "its new ID is " + spare_id(found).hex()});
    found.job.id = spare_id(found);
    return {};
  }

  Result<void> take(Found found, std::uint64_t number) {
    if (auto chosen = choose_id(found, number); !chosen) return chosen;
    const NewJob& job = found.job;
    const auto bytes =
        job.topic.size() + job.params.size() + job.payload.size() + job.extras->bytes();
    if (batch_.size() == kSalvagedAtOnce || bytes_ + bytes > kSalvagedBytesAtOnce) {
      if (auto flushed = flush(); !flushed) return flushed;
    }
    if (is_held_back(found)) return {};
    bytes_ += bytes;
    batch_.push_back(std::move(found));
    return {};
  }

  // A later run can add a refused job in its place only if no later job of its queue went first.
  bool is_held_back(const Found& found) {
    const auto refusal = refusals_.find(found.queue);
    if (refusal != refusals_.end()) report_.failed.push_back({found.job.id, refusal->second});
    return refusal != refusals_.end();
  }

  static bool is_refusal(const Error& error) {
    return error.code == Code::kInvalid || error.code == Code::kFull ||
           error.code == Code::kNotFound || error.code == Code::kForbidden;
  }

  // An add takes all of its jobs or none, so after a refusal the jobs are added one by one.
  Result<void> flush() {
    const auto batch = std::exchange(batch_, {});
    bytes_ = 0;
    std::vector<NewJob> jobs;
    for (const Found& found : batch) jobs.push_back(found.job);
    auto together = jobs.empty() ? Result<void>() : add(jobs);
    if (together || !is_refusal(together.error())) return together;
    for (const Found& found : batch) {
      if (is_held_back(found)) continue;
      auto alone = add({found.job});
      if (alone) continue;
      if (!is_refusal(alone.error())) return alone;
      report_.failed.push_back({found.job.id, alone.error().message});
      if (alone.error().code != Code::kInvalid) refusals_[found.queue] = alone.error().message;
    }
    return {};
  }

  Result<void> add(const std::vector<NewJob>& jobs) {
    const auto added = ask(target_, call::AddJobs{true, jobs}, kSalvageAnswersWithin);
    if (!added) return fail(added.error());
    for (std::size_t i = 0; i < jobs.size(); ++i) {
      if (added->existed(i) && added->ids[i] != jobs[i].id) {
        report_.duplicates.push_back(
            {jobs[i].id, "job " + added->ids[i].hex() + " holds its deduplication key"});
      } else {
        ++report_.added;
      }
    }
    return done_.append(jobs).map_error([](const Error& error) {
      return Error{Code::kStore, error.message};
    });
  }

  CallTarget& target_;
  SalvagedIds& done_;
  bool is_same_set_;
  std::vector<Found> batch_;
  std::size_t bytes_ = 0;
  std::map<std::string, std::string> refusals_;  // By queue.
  std::map<std::uint64_t, bool> in_set_;         // For the jobs that have returned workflows.
  SalvageReport report_;
};

// The former host stores its clients' jobs on its own disk, so the jobs go to the set's primary.
Result<Client> reach_recovered_set(const Options& options, Client reached,
                                   const KeptReplica::Summary& kept) {
  const auto name = "the replica set " + printable(kept.name);
  const auto survey =
      control::survey_replicas({client::connection_of(reached), kSalvageAnswersWithin});
  if (!survey) return fail(survey.error());
  const control::SurveyedSet* set = survey->set(kept.set);
  if (set == nullptr) {
    return fail(Code::kNotFound,
                "cannot find " + name + "; start its hosts, or pass --any-owner if it has gone");
  }
  const Member* primary = set->has_primary() ? survey->member(set->view.primary) : nullptr;
  if (primary == nullptr || set->view.generation < kept.generation) {
    return fail(Code::kUnreachable,
                name + " has no primary at present; see `headrace replicas list`");
  }
  if (set->view.generation == kept.generation && kept.superseded) {
    return fail(Code::kUnreachable, "some hosts of " + name +
                                        " have not heard of the recovery yet; try again when all "
                                        "hosts are connected");
  }
  const auto uses_set = [&](const Client& client) {
    const auto hello = ask(*client::connection_of(client), call::Hello{}, kSalvageAnswersWithin);
    return hello && hello->owner == kept.set;
  };
  if (uses_set(reached)) return reached;
  auto other = reach_at(options, primary->endpoint);
  if (!other || uses_set(*other)) return other;
  return fail(Code::kUnreachable, "node " + printable(primary->name) + " does not store jobs in " +
                                      name + " at present; name a node that does with --node");
}

Json remarks_json(const std::vector<SalvageReport::Remark>& jobs) {
  auto list = Json::array();
  for (const auto& job : jobs)
    list.push_back({{"id", job.id ? Json(job.id->hex()) : Json()}, {"reason", job.reason}});
  return list;
}

void print_remarks(const char* title, const std::vector<SalvageReport::Remark>& jobs) {
  constexpr std::size_t kListed = 20;
  if (jobs.empty()) return;
  std::cout << title << ": " << jobs.size() << '\n';
  for (std::size_t i = 0; i < std::min(jobs.size(), kListed); ++i) {
    const auto& id = jobs[i].id;
    std::cout << "  " << (id ? id->hex() : "unknown ID") << ": " << printable(jobs[i].reason)
              << '\n';
  }
  if (jobs.size() > kListed) std::cout << "  Pass --json to list all of them.\n";
}

void print_salvage(const Options& options, const KeptReplica::Summary& kept,
                   const SalvageReport& report) {
  if (options.json()) {
    std::cout << line(Json{{"set", kept.name},
                           {"added", report.added},
                           {"earlier", report.earlier},
                           {"returned", report.returned},
                           {"duplicates", remarks_json(report.duplicates)},
                           {"failed", remarks_json(report.failed)},
                           {"parents", remarks_json(report.parents)},
                           {"new_ids", remarks_json(report.new_ids)},
                           {"lost", kept.lost},
                           {"durable_events", kept.durable_events},
                           {"damaged", kept.damaged}})
              << '\n';
    return;
  }
  std::cout << "Unfinished jobs that were added, or were already there: " << report.added << '\n';
  if (report.earlier > 0)
    std::cout << "Jobs that an earlier run has handled: " << report.earlier << '\n';
  if (report.returned > 0)
    std::cout << "Jobs of workflows that the set continues by itself: " << report.returned << '\n';
  print_remarks("Jobs with a new ID", report.new_ids);
  print_remarks("Duplicates that were left out", report.duplicates);
  print_remarks("Parents in workflows that were left out", report.parents);
  print_remarks("Jobs that could not be added", report.failed);
  if (kept.durable_events > 0)
    std::cout << "Waiting durable events, which cannot be added: " << kept.durable_events << '\n';
  if (kept.lost > 0) std::cout << "Jobs that are too damaged to be read: " << kept.lost << '\n';
}

}  // namespace

int run_store_salvage(const Arguments& arguments) {
  Options options(
      "store salvage", "DIR [OPTION...]",
      "Add the unfinished jobs of a replica that its host has set aside to the replica set again. "
      "DIR is a directory replica.kept-TIME, which \"headrace status\" names. Run this on that "
      "host's machine, as the daemon's user. A job that has finished since the replica last heard "
      "of it can run "
      "again.\n\n"
      "The jobs keep their payloads and options, and the order within each key. They keep their "
      "IDs, unless the set may use such an ID again. Their "
      "attempts and checkpoints start again. In a full queue with drop_oldest, they push newer "
      "jobs out. Finished jobs and durable events are not added. The jobs of a workflow that have "
      "parts are listed and not added, and its other jobs are added as plain jobs. A workflow is "
      "left alone if the set has the job that has returned it. You can repeat "
      "the command, which adds no job twice. The exit code is 1 if a job could not be added, or "
      "if the replica is damaged.");
  options.positional("dir");
  options.add()("any-owner",
                "Add the jobs wherever the node in --node stores jobs, for example because the set "
                "no longer exists.");
  options.reaches_node();
  options.example("headrace store salvage /var/lib/headrace/replica.kept-1798570000000");
  if (const auto code = options.parse(arguments)) return *code;
  auto directory = runtime::data_directory(options.text("dir"));
  if (directory.empty()) return options.wrong("DIR must not be empty");
  if (!directory.has_filename()) directory = directory.parent_path();
  auto client = reach(options);
  if (!client) return failure(client.error());

  transport::raise_file_limit();
  const auto kept = KeptReplica::open(directory);
  if (!kept) return ended(options, kept.error());
  const KeptReplica::Summary& summary = (*kept)->summary();
  const bool is_same_set = !options.has("any-owner");
  if (is_same_set) client = reach_recovered_set(options, std::move(*client), summary);
  if (!client) return failure(client.error());
  auto done = SalvagedIds::open(directory / "salvaged-jobs");
  if (!done) return failure(done.error());
  const auto report = JobSalvage(*client::connection_of(*client), *done, is_same_set).run(**kept);
  if (!report) {
    return failure({report.error().code,
                    report.error().message + "; repeat the command to add the remaining jobs"});
  }
  print_salvage(options, summary, *report);
  if (summary.damaged) {
    print_warning(
        "the replica is damaged, so further jobs may be lost without a trace; to end the "
        "warning of `headrace status`, delete " +
        (directory / "unsalvaged").string());
  }
  if (!report->parents.empty()) {
    print_warning(
        "the workflows of the listed parents will not finish; add them again, and to end the "
        "warning of `headrace status`, delete " +
        (directory / "unsalvaged").string());
  }
  if (!report->failed.empty() || !report->parents.empty() || summary.lost > 0 || summary.damaged)
    return kFailure;
  const auto cleared = hosting::mark_salvaged(directory);
  return cleared ? kDone : failure(cleared.error());
}

}  // namespace headrace::cli
