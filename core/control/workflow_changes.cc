#include "core/control/workflow_changes.h"

#include <algorithm>

#include "core/base/deadline.h"
#include "core/base/timers/owners.h"
#include "headrace/workflow.h"

namespace headrace::control {
namespace {

// The root of a workflow, or the root's latest copy.
bool is_root(const JobInfo& job) {
  return job.workflow && !job.parent && !job.retried_as && job.parts;
}

std::optional<JobInfo> find_copy_by_tag(CallChannel& ask, const JobId& root,
                                        const std::string& tenant) {
  std::optional<JobInfo> copy;
  const OwnerSearch search{
      {.limit = 1, .newest = true, .tag = workflow_tag(root), .everywhere = true, .retried = false},
      [](JobQuery& query) {
        query.detail = JobQuery::Detail::kAll;
        query.only_roots = true;
      },
      [&](const JobQuery&, const FoundJobs& found) {
        for (const JobInfo& job : found.jobs) {
          if (is_root(job) && job.workflow == root && job.retry_of &&
              (tenant.empty() || job.tenant == tenant))
            copy = job;
        }
        return Result<void>{};
      }};
  return search_owners(ask, search) ? copy : std::nullopt;
}

bool answers_searches(CallChannel& ask, const NodeId& owner) {
  return ask(call::FindJobs{{.limit = 0}, {JobQuery::Detail::kBrief, owner}}).has_value();
}

Result<ChangedJobs> retry_parents(CallChannel& ask, const call::RetryParents& call) {
  auto changed = ask(call);
  // The timeout is for an answer, and the retry of a large workflow can take longer.
  while (!changed && changed.error().code == Code::kOutcomeUnknown && !ask.is_interrupted() &&
         answers_searches(ask, call.owner))
    changed = ask(call);
  return changed;
}

// Whether a tenant has given this root the ID of another job, whose workflow must not be stopped.
bool is_false_root(CallChannel& ask, const JobInfo& job) {
  if (!is_root(job) || (!job.id_from_tenant && job.tenant.empty())) return false;
  const auto named = ask(call::GetJob{*job.workflow});
  return named && named->topic != job.topic;
}

// Whether the filter has a condition other than its states and its tag.
bool has_further_conditions(const JobFilter& of) {
  return !(of.topic + of.queue + of.where + of.key + of.id_part + of.after).empty() ||
         !(of.worker + of.credential + of.tenant).empty() || of.since || of.until ||
         of.min_attempts > 0 || of.max_attempts != kUnlimited || of.failed || of.retried;
}

}  // namespace

// Further conditions select only some parts, which must not stop the others.
std::optional<JobId> whole_workflow_of(const JobFilter& filter) {
  std::set states(filter.states.begin(), filter.states.end());
  if (filter.state) states.insert(*filter.state);
  const std::set unfinished{JobState::kQueued, JobState::kDelayed, JobState::kActive};
  if (!filter.tag.starts_with(kWorkflowTag) || has_further_conditions(filter) ||
      !(states.empty() || std::ranges::includes(states, unfinished)))
    return {};
  const auto root = JobId::parse(filter.tag.substr(kWorkflowTag.size()));
  return root ? std::optional(*root) : std::nullopt;
}

bool is_unsuccessful_root(const JobInfo& job) {
  return is_root(job) && is_terminal(job.state) && job.state != JobState::kSucceeded;
}

bool is_root_with_open_parts(const JobInfo& job) {
  return is_root(job) && job.parts->succeeded + job.parts->unsuccessful < job.parts->total;
}

Result<JobInfo> find_latest(CallChannel& ask, const JobId& id, Follow follow) {
  auto first = ask(call::GetJob{id});
  if (follow == Follow::kNothing || (first && follow == Follow::kRoots && first->parent))
    return first;
  auto last = first, next = first;
  while (next && next->retried_as) {
    last = next;
    next = ask(call::GetJob{last->retried_as.value_or(id)});
  }
  // A job becomes a root only when it returns a workflow, which may happen first in a copy.
  if (next) last = next;
  if (follow == Follow::kRoots && last && !last->workflow) return first;
  if (next || next.error().code != Code::kNotFound) return next;
  const auto copy = find_copy_by_tag(ask, last && !last->parent ? last->workflow.value_or(id) : id,
                                     last ? last->tenant : "");
  return copy ? *copy : follow == Follow::kRoots ? last : next;
}

// --- Stops.

WorkflowStops::WorkflowStops(CallChannel& ask, const ChangeOptions& options) : ask_(ask) {
  if (const auto* stop = std::get_if<StopOptions>(&options)) options_ = *stop;
}

void WorkflowStops::add(const std::vector<const JobInfo*>& jobs, const ChangedJobs& changed) {
  for (const JobId& root : changed.stored_stops) {
    stored_[jobs.front()->owner].insert(root);
    added_.insert(root);
  }
  for (const JobInfo* job : jobs) {
    if (is_false_root(ask_, *job)) false_roots_.insert(job->workflow.value_or(job->id));
  }
}

Result<void> WorkflowStops::add_finished(const std::vector<const JobInfo*>& roots) {
  if (roots.empty()) return {};
  call::ChangeJobs call{roots.front()->owner, How::kStop};
  for (const JobInfo* root : roots) call.numbers.push_back(root->number);
  return ask_(std::move(call)).map([&](const ChangedJobs& changed) { add(roots, changed); });
}

Result<void> WorkflowStops::add_tag(const JobFilter& filter, const std::vector<NodeId>& owners) {
  const auto root = whole_workflow_of(filter);
  if (!root || (contains(*root) && !false_roots_.contains(*root))) return {};
  for (const NodeId& owner : owners) {
    auto good = store_for_tag(*root, owner, /*only_stores=*/false);
    if (!good || is_stored_at(owner, *root)) return good;
  }
  return {};
}

Result<void> WorkflowStops::store_for_tag(const JobId& root, const NodeId& owner,
                                          bool only_stores) {
  call::ConfirmStops call{
      .owner = owner, .roots = {root}, .by_tag = true, .only_stores = only_stores};
  if (options_.kill_after)
    call.kill_after = static_cast<std::uint64_t>(options_.kill_after->count());
  const auto stored = ask_(std::move(call));
  if (!stored && stored.error().code == Code::kUnreachable) return {};
  added_.insert(root);
  return stored.map([&](const Bytes&) { stored_[owner].insert(root); });
}

bool WorkflowStops::is_stored_at(const NodeId& owner, const JobId& root) const {
  const auto roots = stored_.find(owner);
  return roots != stored_.end() && roots->second.contains(root);
}

Result<void> WorkflowStops::finish(std::vector<OwnerInfo>* away) {
  for (const auto& [owner, roots] : stored_) {
    std::vector<JobId> page;
    for (const JobId& root : roots) {
      page.push_back(root);
      if (page.size() < limits::kChangedJobs && root != *roots.rbegin()) continue;
      if (auto asked = confirm(owner, std::exchange(page, {})); !asked) return asked;
    }
  }
  auto good = report_unconfirmed(away);
  if (!good || refused_kill_.empty()) return good;
  return fail(Code::kOutcomeUnknown,
              "the workflow was stopped, but some of its jobs may go on running: " + refused_kill_);
}

// Once an owner is known to be missing, further waits would not change the outcome.
Result<void> WorkflowStops::confirm(const NodeId& owner, const std::vector<JobId>& roots) {
  const auto deadline = ask_.deadline_after(time_to_answer(ask_.timeout()));
  for (;;) {
    const auto body = ask_(call::ConfirmStops{owner, roots, timers::kConfirmationRound});
    if (!body) {
      return fail(body.error().code == Code::kClosed ? Code::kClosed : Code::kUnreachable,
                  "the stop is stored and stays in force, but it is not confirmed: " +
                      body.error().message);
    }
    call::ConfirmStops::Reply reply;
    if (!call::from_bytes(*body, reply))
      return fail(Code::kProtocol, "the owner's answer is malformed");
    if (!reply.refused_kill.empty()) refused_kill_ = reply.refused_kill;
    unconfirmed_.insert(reply.offline.begin(), reply.offline.end());
    if (reply.busy.empty() || !unconfirmed_.empty()) return {};
    if (ask_.now() + timers::kConfirmationRound / 2 < deadline) continue;
    unconfirmed_.insert(reply.busy.begin(), reply.busy.end());
    return {};
  }
}

Result<void> WorkflowStops::report_unconfirmed(std::vector<OwnerInfo>* away) const {
  if (unconfirmed_.empty()) return {};
  const auto owners = ask_(call::ViewQueues{}).value_or(QueueView{}).owners;
  std::vector<std::string> causes;
  for (const NodeId& id : unconfirmed_) {
    const auto known = std::ranges::find(owners, id, &OwnerInfo::id);
    OwnerInfo owner = known != owners.end() ? *known : OwnerInfo{id, id.hex(), true};
    causes.push_back("node " + owner.name +
                     (std::exchange(owner.away, true) ? " is offline" : " has not confirmed it"));
    if (away != nullptr && std::ranges::count(*away, id, &OwnerInfo::id) == 0)
      away->push_back(owner);
  }
  if (away != nullptr) return {};
  return fail(Code::kUnreachable,
              "the stop is stored and stays in force, but " + join_texts(causes) +
                  "; jobs of the workflow may run there until the stop arrives");
}

// --- Retries.

JobToRetry to_retry(const JobInfo& job) {
  return {job.number, job.parent ? job.workflow : std::nullopt,
          job.parts && (job.state > JobState::kSucceeded || job.stopping) && !job.retried_as};
}

// Two parents of one workflow go into different calls, so that their retries do not overlap.
Result<ChangedJobs> retry_jobs(CallChannel& ask, const NodeId& owner,
                               const std::vector<JobToRetry>& jobs, Millis patience,
                               std::set<JobId>& refused) {
  std::map<JobId, std::size_t> seen;
  std::map<std::size_t, std::vector<JobToRetry>> rounds;
  for (const JobToRetry& job : jobs)
    rounds[!job.is_parent ? SIZE_MAX : job.part_of ? ++seen[*job.part_of] : 0].push_back(job);
  call::ChangeJobs others{owner, How::kRetry};
  ChangedJobs sum;
  const auto add = [&](const ChangedJobs& changed) {
    sum.add_retries(changed);
    refused.insert(changed.refused_roots.begin(), changed.refused_roots.end());
  };
  Result<void> good;
  for (auto& [round, those] : rounds) {
    sum.refused += std::erase_if(those, [&](const JobToRetry& job) {
      return job.part_of && refused.contains(*job.part_of);
    });
    std::vector<std::uint64_t> page;
    for (const JobToRetry& job : those) {
      (round == SIZE_MAX ? others.numbers : page).push_back(job.number);
      if (good && !page.empty() &&
          (page.size() == call::RetryParents::kMostParents || &job == &those.back()))
        good = retry_parents(ask, {owner, std::exchange(page, {}), patience}).map(add);
    }
  }
  if (good && !others.numbers.empty()) good = ask(std::move(others)).map(add);
  if (!good && sum.count > 0) good.error().code = Code::kOutcomeUnknown;
  return good.map([&] { return std::move(sum); });
}

}  // namespace headrace::control
