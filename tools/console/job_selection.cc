#include "tools/console/job_selection.h"

#include <algorithm>
#include <charconv>
#include <iterator>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/control/workflow_ancestry.h"
#include "core/control/workflow_changes.h"
#include "headrace/limits/console.h"
#include "headrace/limits/fields.h"

namespace headrace::console {
namespace {

using control::How;

std::optional<How> change_if(bool applies, How how) {
  return applies ? std::optional(how) : std::nullopt;
}

std::vector<JobAction> all_job_actions() {
  using enum JobState;
  const std::set<JobState> unfinished{kQueued, kDelayed, kActive};
  const std::set<JobState> finished{kSucceeded, kStopped, kGivenUp, kError, kDropped, kExpired};
  std::set<JobState> any = unfinished;
  any.insert(finished.begin(), finished.end());
  return {
      {"stop", [](const JobInfo& job) { return change_if(!job.stopping, How::kStop); }, unfinished},
      {"retry",
       [](const JobInfo& job) { return change_if(!job.retried_as, How::kRetry); },
       finished,
       {std::begin(kFailedStates), std::end(kFailedStates)}},
      {"remove",
       [](const JobInfo& job) {
         return std::optional(is_terminal(job.state) ? How::kErase : How::kDrop);
       },
       any},
      // A kill also applies to a job that ignores an earlier stop.
      {"kill", [](const JobInfo&) { return std::optional(How::kStop); }, {kActive}},
      {"priority", [](const JobInfo&) { return std::optional(How::kAmend); }, {kQueued, kDelayed}},
      {"run_now",
       [](const JobInfo& job) { return change_if(!job.parts, How::kAmend); },
       {kDelayed}},
  };
}

// Limits the filter to the action's states. Returns false if no state is left.
bool narrow_to_action(JobFilter& filter, const JobAction& action) {
  std::set<JobState> wanted(filter.states.begin(), filter.states.end());
  if (filter.state) wanted.insert(*filter.state);
  if (wanted.empty()) wanted = action.states;
  filter.state.reset();
  filter.states.clear();
  std::ranges::set_intersection(wanted, action.states, std::back_inserter(filter.states));
  return !filter.states.empty();
}

// Returns the owner's first matching jobs whose numbers lie between the two bounds.
Result<std::vector<JobInfo>> read_jobs_between(const control::Line& ask, JobFilter filter,
                                               const NodeId& owner, std::uint64_t above,
                                               std::uint64_t below) {
  filter.everywhere = false;
  std::vector<JobInfo> jobs;
  const auto prepare = [&](JobQuery& query) {
    query.detail = JobQuery::Detail::kBrief;
    query.owner = owner;
    query.above = above;
    query.below = below;
  };
  const auto keep = [&](const JobQuery&, FoundJobs found) {
    jobs = std::move(found.jobs);
    return Result<void>{};
  };
  control::FanOut nodes(ask.target, ask.timeout);
  if (auto searched = control::search_owners(nodes, {filter, prepare, keep}); !searched)
    return fail(searched.error());
  return jobs;
}

struct SelectedParent {
  JobId id, workflow;
  std::optional<JobId> parent;
  NodeId owner;
  std::uint64_t number;
  bool is_error_handler;
};

void add_to_selection(JobSelection& selection, std::vector<SelectedParent>& parents,
                      const JobAction& action, const JobInfo& job) {
  const auto how = action.states.contains(job.state) ? action.choose(job) : std::nullopt;
  if (!how) return;
  if (selection.tally.count == limits::kConsoleSelectedJobs) {
    selection.more = true;
    return;
  }
  auto& batches = selection.batches;
  if (batches.empty() || batches.back().owner != job.owner ||
      batches.back().numbers.size() == limits::kChangedJobs)
    batches.push_back({job.owner});
  batches.back().numbers.insert(job.number);
  ++selection.tally.count;
  ++selection.states[job.state];
  if (*how == How::kAmend) return;
  if (*how == How::kRetry ? job.parts.has_value() : control::is_root_with_open_parts(job))
    ++selection.parents;
  if (control::Choice{&job, *how}.ends_job() && control::is_waiting_parent(job))
    parents.push_back({job.id, job.workflow.value_or(job.id), job.parent, job.owner, job.number,
                       job.is_error_handler});
}

// A parent would start or fail if an earlier batch ended its parts. So the parents get the first
// batches: the error handlers, and then each level from the roots downwards. Within one batch, change_page() keeps that order.
void put_parents_first(control::FanOut& nodes, JobSelection& selection,
                       const std::vector<SelectedParent>& parents) {
  if (selection.batches.size() < 2) return;
  control::WorkflowAncestry ancestry(nodes);
  std::map<NodeId, std::set<std::uint64_t>> moved;
  for (const SelectedParent& one : parents) {
    if (one.parent) ancestry.note(one.id, *one.parent);
    moved[one.owner].insert(one.number);
  }
  std::map<std::pair<std::size_t, NodeId>, std::vector<JobBatch>> levels;
  for (const SelectedParent& one : parents) {
    const auto depth = one.parent ? ancestry.depth_of(*one.parent, one.workflow) + 1 : 0;
    auto& batches = levels[{one.is_error_handler ? 0 : depth + 1, one.owner}];
    if (batches.empty() || batches.back().numbers.size() == limits::kChangedJobs)
      batches.push_back({.owner = one.owner, .precedes_others = true});
    batches.back().numbers.insert(one.number);
  }
  auto others = std::exchange(selection.batches, {});
  for (auto& [level, batches] : levels)
    std::ranges::move(batches, std::back_inserter(selection.batches));
  for (JobBatch& batch : others) {
    std::erase_if(batch.numbers,
                  [&](std::uint64_t number) { return moved[batch.owner].contains(number); });
    if (!batch.numbers.empty()) selection.batches.push_back(std::move(batch));
  }
}

}  // namespace

Result<JobAction> job_action_named(const std::string& name) {
  std::vector<std::string> names;
  for (const JobAction& action : all_job_actions()) {
    if (action.name == name) return action;
    names.emplace_back(action.name);
  }
  return fail(Code::kInvalid, "unknown action " + shown(name) + "; give " + join_texts(names));
}

std::string JobBatch::text() const {
  std::string all = owner.hex();
  for (const auto number : numbers) all += ',' + std::to_string(number);
  return all;
}

Result<JobBatch> JobBatch::parse(std::string_view text) {
  const auto invalid = [] {
    return fail(Code::kInvalid, "invalid batch: give one that POST /api/jobs/select returned");
  };
  const auto owner = NodeId::parse(text.substr(0, text.find(',')));
  if (!owner || owner->is_zero()) return invalid();
  JobBatch batch{*owner};
  text.remove_prefix(std::min(text.find(','), text.size()));
  while (text.starts_with(',')) {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data() + 1, text.data() + text.size(), number);
    if (error != std::errc() || number == 0 || number == UINT64_MAX) return invalid();
    batch.numbers.insert(number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  }
  if (!text.empty() || batch.numbers.empty() || batch.numbers.size() > limits::kChangedJobs)
    return invalid();
  return batch;
}

Result<JobSelection> select_jobs(control::FanOut nodes, const JobAction& action, JobFilter filter) {
  JobSelection selection;
  std::vector<SelectedParent> parents;
  if (!filter.state && filter.states.empty())
    filter.states.assign(action.usual_states.begin(), action.usual_states.end());
  if (!narrow_to_action(filter, action)) return selection;
  filter.limit = limits::kChangedJobs;
  const auto prepare = [](JobQuery& query) { query.detail = JobQuery::Detail::kBrief; };
  // `end` leaves out the jobs that are added meanwhile, so a fast producer cannot prolong the loop.
  const auto read_all = [&](const JobQuery& query, FoundJobs first) -> Result<void> {
    for (auto jobs = std::move(first.jobs);;) {
      for (const JobInfo& job : jobs) add_to_selection(selection, parents, action, job);
      if (jobs.size() < filter.limit || selection.more) return {};
      auto next =
          read_jobs_between(nodes.line(), filter, query.owner, jobs.back().number, first.end);
      if (!next) return fail(next.error());
      jobs = std::move(*next);
    }
  };
  auto uncovered = control::search_owners(nodes, {filter, prepare, read_all});
  if (!uncovered) return fail(uncovered.error());
  selection.tally.away = std::move(uncovered->away);
  put_parents_first(nodes, selection, parents);
  return selection;
}

JobSelection select_jobs(control::FanOut nodes, const JobAction& action,
                         const std::set<JobId>& ids) {
  JobSelection selection;
  std::vector<JobInfo> jobs;
  for (const JobId& id : ids) {
    nodes.ask({}, call::GetJob{id}, [&](Result<JobInfo> job) {
      if (job) {
        job->result.reset();
        jobs.push_back(std::move(*job));
      } else if (job.error().code != Code::kNotFound && selection.tally.refused++ == 0) {
        selection.tally.why = job.error().message;
      }
    });
  }
  nodes.wait();
  std::ranges::sort(jobs, {}, &JobInfo::owner);
  std::vector<SelectedParent> parents;
  for (const JobInfo& job : jobs) add_to_selection(selection, parents, action, job);
  put_parents_first(nodes, selection, parents);
  return selection;
}

Result<JobTally> change_batch(const control::Line& ask, const JobAction& action, JobFilter filter,
                              const JobBatch& batch, const control::ChangeOptions& options) {
  JobTally tally;
  if (!narrow_to_action(filter, action)) return tally;
  filter.limit = batch.numbers.size();
  std::vector<JobInfo> confirmed;
  // Other jobs may lie between those of the batch, so each read begins at a job of the batch.
  for (auto next = batch.numbers.begin(); next != batch.numbers.end();) {
    auto jobs = read_jobs_between(ask, filter, batch.owner, *next - 1, *batch.numbers.rbegin() + 1);
    if (!jobs) return fail(jobs.error());
    next = jobs->size() < filter.limit ? batch.numbers.end()
                                       : batch.numbers.upper_bound(jobs->back().number);
    for (JobInfo& job : *jobs) {
      if (batch.numbers.contains(job.number)) confirmed.push_back(std::move(job));
    }
  }
  if (confirmed.empty()) return tally;
  control::FanOut nodes(ask.target, ask.timeout);
  if (auto changed = control::change_page(nodes, confirmed, action.choose, tally, options);
      !changed) {
    return fail(Code::kOutcomeUnknown, "failed after changing " + count_of(tally.count, "job") +
                                           ": " + changed.error().message);
  }
  return tally;
}

}  // namespace headrace::console
