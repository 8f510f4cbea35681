#include "nodes/control/workflow_changes.h"

#include <algorithm>
#include <map>
#include <span>
#include <thread>

#include "core/base/text.h"
#include "headrace/workflow.h"
#include "nodes/control/part_page.h"
#include "nodes/control/replica_survey.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace::control {
namespace {

constexpr Millis kLookAtWorkflowAgain{20};

// The root of a workflow, or the root's latest copy.
bool is_root(const JobInfo& job) {
  return job.workflow && !job.parent && !job.retried_as && job.parts;
}

// Returns false if the time is over, or if the thread was interrupted.
bool pause_until_next_look(MonoTime deadline) {
  if (runtime::mono_now() >= deadline || runtime::interrupted()) return false;
  std::this_thread::sleep_for(kLookAtWorkflowAgain);
  return true;
}

// The unsuccessful jobs below some parents. They form trees, which are retried from their leaves.
class WorkflowRetry final {
 public:
  explicit WorkflowRetry(const Line& ask) : ask_(ask) {}

  Result<void> run(const std::vector<const JobInfo*>& jobs) {
    std::vector<JobId> level;
    for (const JobInfo* job : jobs) {
      if (is_to_retry(*job) && job->parts) level.push_back(remember(*job));
    }
    Result<void> good;
    while (good && !level.empty()) good = find_parts(level);
    for (const auto& [id, job] : jobs_) {
      if (job.open_parts == 0) level.push_back(id);
    }
    while (good && !level.empty()) good = retry(level);
    return good;
  }

 private:
  struct FailedJob {
    NodeId owner{};
    std::uint64_t number = 0;
    bool has_parts = false;
    std::optional<JobId> parent{};
    std::size_t open_parts = 0;  // The parts that have not been retried yet.
  };

  static bool is_to_retry(const JobInfo& job) {
    return is_terminal(job.state) && job.state != JobState::kSucceeded && !job.retried_as;
  }

  JobId remember(const JobInfo& job) {
    jobs_[job.id] = {job.owner, job.number, job.parts.has_value() && !job.retried_as};
    return job.id;
  }

  // Somebody else may have retried the parent meanwhile, which leaves nothing to do.
  Result<std::vector<JobId>> unsuccessful_parts(const FailedJob& parent) const {
    std::vector<JobId> ids;
    for (call::ReadParts read{parent.owner, parent.number, 0, true}; parent.has_parts;) {
      const auto page = read_part_page(ask_, read);
      if (!page && page.error().code == Code::kNotFound) break;
      if (!page) return fail(page.error());
      for (const PartOutcome& outcome : page->outcomes) {
        if (!outcome.rank().succeeded && outcome.rank().is_final) ids.push_back(outcome.id);
      }
      if (page->next >= page->total) break;
      read.from = page->next;
    }
    return ids;
  }

  // Replaces `level` with the parts that were not known before.
  Result<void> find_parts(std::vector<JobId>& level) {
    std::vector<std::pair<JobId, JobId>> parts;  // Each with its parent.
    for (const JobId& parent : std::exchange(level, {})) {
      const auto ids = unsuccessful_parts(jobs_.at(parent));
      if (!ids) return fail(ids.error());
      for (const JobId& id : *ids) parts.emplace_back(id, parent);
      jobs_.at(parent).open_parts = ids->size();
    }
    Result<void> good;
    FanOut nodes(ask_.target, ask_.timeout);
    for (std::size_t i = 0; i < parts.size() && good; ++i) {
      const JobId id = parts[i].first;
      const auto found = [&, id](const Result<JobInfo>& job) {
        if (job) return level.push_back(remember(*job));
        if (good)
          good = fail(job.error().code,
                      "cannot retry the part " + id.hex() + ": " + job.error().message);
      };
      if (!jobs_.contains(id)) nodes.ask({}, call::GetJob{id}, found);
      if ((i + 1) % limits::kChangedJobs == 0) nodes.wait();
    }
    nodes.wait();
    if (!good) return good;
    for (const auto& [id, parent] : parts) jobs_.at(id).parent = parent;
    return {};
  }

  // Replaces `level` with the parents whose parts have all been retried now.
  Result<void> retry(std::vector<JobId>& level) {
    std::map<NodeId, std::vector<std::uint64_t>> by_owner;
    for (const JobId& id : std::exchange(level, {})) {
      const FailedJob& job = jobs_.at(id);
      if (!job.parent) continue;  // The caller retries this job.
      by_owner[job.owner].push_back(job.number);
      if (--jobs_.at(*job.parent).open_parts == 0) level.push_back(*job.parent);
    }
    for (const auto& [owner, numbers] : by_owner) {
      for (auto rest = std::span(numbers); !rest.empty();) {
        const auto page = rest.first(std::min(rest.size(), limits::kChangedJobs));
        rest = rest.subspan(page.size());
        const auto changed = ask_(call::ChangeJobs{owner, How::kRetry, {page.begin(), page.end()}});
        if (!changed) return fail(changed.error());
        if (changed->refused > 0) return fail(changed->why);
      }
    }
    for (const JobId& parent : level) {
      if (auto known = await_news_of_copies(parent); !known) return known;
    }
    return {};
  }

  // A parent that was copied before its owner has heard of the parts' copies would fail at once.
  Result<void> await_news_of_copies(const JobId& parent) const {
    const auto deadline = runtime::deadline_after(runtime::mono_now(), ask_.timeout);
    do {
      const auto ids = unsuccessful_parts(jobs_.at(parent));
      if (!ids) return fail(ids.error());
      if (std::ranges::none_of(*ids, [&](const JobId& id) { return jobs_.contains(id); }))
        return {};
    } while (pause_until_next_look(deadline));
    return fail(Code::kTimeout, "the parts of job " + parent.hex() +
                                    " were retried, but the job's owner has not heard of that yet; "
                                    "repeat the retry");
  }

  const Line& ask_;
  std::map<JobId, FailedJob> jobs_;
};

Result<void> check_kills(const JobTally& kills) {
  if (kills.refused == 0) return {};
  return fail(Code::kOutcomeUnknown, "the workflow was stopped, but " +
                                         std::to_string(kills.refused) +
                                         " of its jobs may go on running: " + kills.why);
}

// Those owners in `away` that may have jobs of a workflow. A cluster queue may have brought jobs to
// an owner after its last report.
std::vector<OwnerInfo> possible_owners(const Line& ask, std::vector<OwnerInfo> away) {
  if (away.empty()) return away;
  const auto view = ask(call::ViewQueues{call::ViewQueues::Part::kQueues});
  if (view && std::ranges::all_of(view->queues, [](const auto& one) { return one.home.empty(); }))
    std::erase_if(away, [](const OwnerInfo& owner) { return owner.unfinished == 0U; });
  return owners_with_hidden_jobs({ask.target, ask.timeout}, std::move(away));
}

Error offline_owner(const std::string& name, const std::set<JobId>& roots) {
  constexpr std::size_t kNamedTags = 10;
  std::vector<std::string> tags;
  for (const JobId& root : roots) {
    if (tags.size() < kNamedTags) tags.push_back(workflow_tag(root));
  }
  if (roots.size() > tags.size())
    tags.push_back("and " + std::to_string(roots.size() - tags.size()) + " more");
  const bool one = roots.size() == 1;
  return {Code::kUnreachable,
          (one ? "the workflow was" : std::to_string(roots.size()) + " workflows were") +
              " stopped, but node " + name + " is offline and may have some of " +
              (one ? "its" : "their") +
              " jobs; when that node is back, repeat the call or stop the jobs with the " +
              (one ? "tag " : "tags ") + join_texts(tags)};
}

// A finished root shows its parts as they were at its end, and nothing of the levels below them.
// Only the owners know which of these workflows still have unfinished jobs.
Result<void> stop_below_finished_roots(const Line& ask, const std::vector<const JobInfo*>& jobs,
                                       const StopOptions& options) {
  std::set<JobId> roots, open;
  for (const JobInfo* job : jobs) {
    if (is_unsuccessful_root(*job) && !is_false_root(ask, *job)) roots.insert(*job->workflow);
  }
  if (roots.empty()) return {};
  const OwnerSearch search{{.limit = 0, .everywhere = true},
                           [](JobQuery& query) { query.detail = JobQuery::Detail::kBrief; },
                           [&](const JobQuery& query, const FoundJobs&) {
                             return find_open_workflows(ask, query.owner, open);
                           }};
  FanOut nodes(ask.target, ask.timeout);
  const auto searched = search_owners(nodes, search);
  if (!searched) return fail(searched.error());
  if (possible_owners(ask, searched->away).empty())
    std::erase_if(roots, [&](const JobId& root) { return !open.contains(root); });
  return stop_workflows(ask, roots, options);
}

}  // namespace

bool is_unsuccessful_root(const JobInfo& job) {
  return is_root(job) && is_terminal(job.state) && job.state != JobState::kSucceeded;
}

bool is_root_with_open_parts(const JobInfo& job) {
  return is_root(job) && job.parts->succeeded + job.parts->unsuccessful < job.parts->total;
}

bool is_false_root(const Line& ask, const JobInfo& job) {
  if (!is_root(job) || (!job.id_from_tenant && job.tenant.empty())) return false;
  const auto named = ask(call::GetJob{*job.workflow});
  return named && named->topic != job.topic;
}

Result<void> stop_workflows(const Line& ask, const std::set<JobId>& roots,
                            const StopOptions& options, Kills kills) {
  if (roots.empty()) return {};
  // One pass over all unfinished jobs costs as much as a search by tag.
  JobFilter filter{.tag = roots.size() == 1 ? workflow_tag(*roots.begin()) : "",
                   .everywhere = true};
  auto deadline = runtime::deadline_after(runtime::mono_now(), ask.timeout);
  const auto stop = [&](bool only_parents) {
    filter.states = {JobState::kDelayed};
    if (!only_parents) filter.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive};
    return change_all(ask, filter, [&](const JobInfo& job) {
      const bool wanted = job.workflow && roots.contains(*job.workflow) && !job.stopping &&
                          (job.parts || !only_parents);
      return wanted ? std::optional(How::kStop) : std::nullopt;
    });
  };
  // A job whose kill is refused is left to the stop() that follows.
  JobTally killed;
  bool has_found_job = false;
  const auto kill = [&](const JobTally& parents) -> Result<JobTally> {
    if (!options.kill_after) return parents;
    filter.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive};
    const auto choose = [&](const JobInfo& job) {
      const bool wanted =
          job.workflow && roots.contains(*job.workflow) && (kills == Kills::kAll || !job.stopping);
      has_found_job |= wanted && !job.stopping;
      return wanted ? std::optional(How::kStop) : std::nullopt;
    };
    return change_all(ask, filter, choose, Scope::kJobs, options).map([&](const JobTally& tally) {
      // The next pass would skip the refused jobs, because stop() reaches them in between.
      if (kills == Kills::kAll || tally.refused > 0) killed = tally;
      return tally;
    });
  };
  // A pass can miss a job that moves between two owners, so two passes must find nothing.
  for (unsigned empty_passes = 0;;) {
    const auto tally =
        stop(true).and_then(kill).and_then([&](const JobTally&) { return stop(false); });
    if (!tally) return fail(tally.error());
    const bool is_empty =
        !std::exchange(has_found_job, false) && tally->count + tally->refused == 0;
    empty_passes = is_empty ? empty_passes + 1 : 0;
    if (tally->count > 0) deadline = runtime::deadline_after(runtime::mono_now(), ask.timeout);
    if (tally->refused > 0 && !pause_until_next_look(deadline))
      return fail(Code::kUnreachable,
                  "some jobs of the workflow have not been stopped: " + tally->why);
    if (empty_passes < 2) continue;
    const auto away = possible_owners(ask, tally->away);
    return away.empty() ? check_kills(killed) : fail(offline_owner(away.front().name, roots));
  }
}

Result<void> prepare_workflows(const Line& ask, How how, const std::vector<const JobInfo*>& jobs,
                               const ChangeOptions& options) {
  if (how == How::kRetry) return WorkflowRetry(ask).run(jobs);
  const auto* stop = std::get_if<StopOptions>(&options);
  return stop != nullptr ? stop_below_finished_roots(ask, jobs, *stop) : Result<void>{};
}

}  // namespace headrace::control
