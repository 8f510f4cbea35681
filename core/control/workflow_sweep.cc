#include "core/control/workflow_sweep.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/control/bulk_change.h"
#include "headrace/workflow.h"

namespace headrace::control {
namespace {

constexpr Millis kLookAtWorkflowAgain{20};

// Returns false if the time is over, or if the thread was interrupted.
bool pause_until_next_look(CallChannel& ask, MonoTime deadline) {
  if (ask.now() >= deadline || ask.is_interrupted()) return false;
  ask.pause(kLookAtWorkflowAgain);
  return true;
}

Result<void> check_kills(const JobTally& kills) {
  if (kills.refused == 0) return {};
  return fail(Code::kOutcomeUnknown, "the workflow was stopped, but " +
                                         std::to_string(kills.refused) +
                                         " of its jobs may go on running: " + kills.why);
}

// Those owners in `away` that may have jobs of a workflow. A cluster queue may have brought jobs to
// an owner after its last report.
std::vector<OwnerInfo> possible_owners(CallChannel& ask, std::vector<OwnerInfo> away) {
  if (away.empty()) return away;
  const auto view = ask(call::ViewQueues{call::ViewQueues::Part::kQueues});
  if (view && std::ranges::all_of(view->queues, [](const auto& one) { return one.home.empty(); }))
    std::erase_if(away, [](const OwnerInfo& owner) { return owner.unfinished == 0U; });
  return ask.owners_with_hidden_jobs(std::move(away));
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

}  // namespace

Result<void> sweep_workflows(CallChannel& ask, const std::set<JobId>& roots,
                             const StopOptions& options, Kills kills) {
  if (roots.empty()) return {};
  // One pass over all unfinished jobs costs as much as a search by tag.
  JobFilter filter{.tag = roots.size() == 1 ? workflow_tag(*roots.begin()) : "",
                   .everywhere = true};
  auto deadline = ask.deadline_after(ask.timeout());
  const auto stop = [&](bool only_parents) {
    filter.states = {JobState::kDelayed};
    if (!only_parents) filter.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive};
    const auto choose = [&](const JobInfo& job) {
      const bool wanted = job.workflow && roots.contains(*job.workflow) && !job.stopping &&
                          (job.parts || !only_parents);
      return wanted ? std::optional(How::kStop) : std::nullopt;
    };
    return change_all(ask, filter, choose, Scope::kOnePass);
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
    return change_all(ask, filter, choose, Scope::kOnePass, options)
        .map([&](const JobTally& tally) {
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
    if (tally->count > 0) deadline = ask.deadline_after(ask.timeout());
    if (tally->refused > 0 && !pause_until_next_look(ask, deadline))
      return fail(Code::kUnreachable,
                  "some jobs of the workflow have not been stopped: " + tally->why);
    if (empty_passes < 2) continue;
    const auto away = possible_owners(ask, tally->away);
    return away.empty() ? check_kills(killed) : fail(offline_owner(away.front().name, roots));
  }
}

// A finished root shows its parts as they were at its end, and nothing of the levels below them.
// Only the owners know which of these workflows still have unfinished jobs.
Result<void> sweep_open_workflows(CallChannel& ask, std::set<JobId> roots,
                                  const StopOptions& options, Kills kills) {
  std::set<JobId> open;
  if (roots.empty()) return {};
  const OwnerSearch search{{.limit = 0, .everywhere = true},
                           [](JobQuery& query) { query.detail = JobQuery::Detail::kBrief; },
                           [&](const JobQuery& query, const FoundJobs&) {
                             return find_open_workflows(ask, query.owner, open);
                           }};
  const auto searched = search_owners(ask, search);
  if (!searched) return fail(searched.error());
  if (possible_owners(ask, searched->away).empty())
    std::erase_if(roots, [&](const JobId& root) { return !open.contains(root); });
  return sweep_workflows(ask, roots, options, kills);
}

}  // namespace headrace::control
