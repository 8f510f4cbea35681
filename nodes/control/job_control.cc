#include "headrace/job_control.h"

#include <algorithm>
#include <deque>
#include <map>

#include "core/base/deadline.h"
#include "core/base/utf8.h"
#include "core/control/bulk_change.h"
#include "core/control/page_changer.h"
#include "headrace/workflow.h"
#include "nodes/control/fan_out_calls.h"
#include "nodes/threads/interrupt.h"

namespace headrace {
namespace {

using control::FanOut;
using control::Follow;
using control::How;
using control::Line;

// The last job that was told of each owner: the first half of the owner's id and the number, written as an id is.
using Positions = std::map<std::uint64_t, std::uint64_t>;

Result<Positions> read_cursor(std::string_view cursor) {
  constexpr std::size_t kDigits = 2 * sizeof(JobId);
  Positions positions;
  for (auto rest = cursor; !rest.empty(); rest.remove_prefix(kDigits)) {
    const auto one = JobId::parse(rest.substr(0, kDigits));
    if (!one)
      return fail(Code::kInvalid, "invalid cursor " + shown(cursor) +
                                      ": pass the cursor that the previous page returned");
    positions[one->high()] = one->low();
  }
  return positions;
}

// Each owner's stay in their order, whatever its clock did.
void merge_pages(std::map<std::uint64_t, std::deque<JobInfo>> pages, const JobFilter& filter,
                 Positions positions, JobPage& page) {
  const auto before = [&](const auto& a, const auto& b) {
    const std::pair first{a.second.front().added, a.second.front().number};
    const std::pair second{b.second.front().added, b.second.front().number};
    return filter.newest ? first > second : first < second;
  };
  while (!pages.empty() && page.jobs.size() < filter.limit) {
    const auto next = std::min_element(pages.begin(), pages.end(), before);
    positions[next->first] = page.jobs.emplace_back(std::move(next->second.front())).number;
    next->second.pop_front();
    if (next->second.empty()) pages.erase(next);
  }
  if (page.jobs.size() < filter.limit) return;
  if (!filter.everywhere) positions.try_emplace(0, filter.newest ? UINT64_MAX : 0);
  for (const auto& [owner, number] : positions)
    page.cursor += JobId::from_halves(owner, number).hex();
}

How to_remove(const JobInfo& job) { return is_terminal(job.state) ? How::kErase : How::kDrop; }

// Whether the job, as it was reported, should have taken the change.
bool applies_to(const JobInfo& job, const control::ChangeOptions& options) {
  const auto* change = std::get_if<JobChange>(&options);
  if (change == nullptr) return !is_terminal(job.state);
  if (job.state != JobState::kDelayed) return job.state == JobState::kQueued;
  return change->priority || !job.parts;
}

// Stores a stop if other jobs show that the unreachable job `id` is a root. Returns the error to report.
Error stop_without_root(FanOut& ask, const JobId& id, const control::ChangeOptions& options,
                        const Error& why) {
  const JobFilter filter{.limit = 1, .tag = workflow_tag(id), .everywhere = true};
  const auto page = JobControl(ask.line().target).search(filter, time_to_answer({}));
  if (!page || page->jobs.empty()) return why;
  control::WorkflowStops stops(ask, options);
  if (!stops.add_tag(filter, {page->jobs.front().owner}) || !stops.contains(id)) return why;
  return {why.code, "the stop is stored and stays in force, but " + why.message};
}

// Asks anew where the job has ended or changed its owner meanwhile, or is about to.
Result<ChangedJobs> change_one(FanOut ask, const JobId& id,
                               const std::function<How(const JobInfo&)>& how,
                               const control::ChangeOptions& options = {},
                               Follow follow = Follow::kNothing) {
  const auto deadline = ask.deadline_after(ask.timeout());
  for (bool first = true;; first = false) {
    const auto job = control::find_latest(ask, id, follow);
    if (!job && !first && job.error().code == Code::kNotFound) return ChangedJobs{};
    if (!job && job.error().code == Code::kUnreachable && how({}) == How::kStop)
      return fail(stop_without_root(ask, id, options, job.error()));
    if (!job) return fail(job.error());
    control::WorkflowStops stops(ask, options);
    if (how(*job) == How::kErase && control::is_unsuccessful_root(*job)) {
      auto good = stops.add_finished({&*job}).and_then([&] { return stops.finish(); });
      if (!good) return fail(good.error());
    }
    // A repeated retry finds the copy that the first call has made.
    if (how(*job) == How::kRetry && job->id != id && job->state <= JobState::kSucceeded &&
        !job->stopping)
      return ChangedJobs{1, {job->id}};
    if (const auto& copy = job->retried_as;
        copy && how(*job) == How::kRetry && job->parts && !job->parent)
      return fail(Code::kNotFound, "cannot retry job " + id.hex() + ": its copy " + copy->hex() +
                                       " has left the history; add the workflow again");
    std::set<JobId> refused_roots;
    auto changed = how(*job) == How::kRetry
                       ? control::retry_jobs(ask, job->owner, {control::to_retry(*job)},
                                             time_to_answer(ask.timeout()) / 3, refused_roots)
                       : control::ask_change(ask, {job->owner, how(*job), {job->number}}, options);
    if (!changed) return changed;
    const bool refused = changed->refused > 0;
    if (refused && how(*job) == How::kRetry && job->parts) return fail(changed->why);
    if (how(*job) < How::kErase) {
      stops.add({&*job}, *changed);
      if (auto good = stops.finish(); !good) return fail(good.error());
    }
    if (changed->count > 0) return changed;
    const bool passes =
        refused ? changed->why.code == Code::kUnreachable : applies_to(*job, options);
    if (!passes || (!first && runtime::mono_now() >= deadline) || runtime::interrupted())
      return refused ? fail(changed->why) : changed;
    if (!first) ask.pause(Millis{20});
  }
}

Result<void> check_stop(const StopOptions& options) {
  if (options.kill_after.value_or(Millis{0}) >= Millis{0}) return {};
  return fail(Code::kInvalid, "kill_after is negative; give 0 or a longer time");
}

Result<void> check_change(const JobChange& change) {
  if (!change.priority && !change.run_now)
    return fail(Code::kInvalid, "the change is empty; give a priority, or set run_now");
  if (const int priority = change.priority.value_or(0); priority < 0 || priority > 9)
    return fail(Code::kInvalid, "priority " + std::to_string(priority) + ": give 0 to 9");
  return {};
}

JobFilter with_usual_states(JobFilter filter, std::vector<JobState> states) {
  if (!filter.state && filter.states.empty() && !filter.failed) filter.states = std::move(states);
  return filter;
}

Result<JobTally> change_by_filter(FanOut ask, const JobFilter& filter,
                                  const control::Choose& choose,
                                  control::Scope scope = control::Scope::kJobs,
                                  const control::ChangeOptions& options = {}) {
  auto tally = control::change_all(ask, filter, choose, scope, options);
  const auto target = ask.line().target.lock();
  if (!tally || !target) return tally;
  const auto warn = [&](const std::string& what) {
    target->warn(LogCode::warning("job.filter_incomplete"),
                 "a change by filter has left out " + what +
                     "; to include the jobs of other nodes, repeat the change with the option "
                     "`everywhere`");
  };
  if (!tally->queue_elsewhere.empty()) {
    warn("the cluster queue " + shown(tally->queue_elsewhere) +
         ", whose home is another node and may have matching jobs");
  }
  if (const auto& parent = tally->parent_elsewhere) {
    warn("job " + parent->hex() +
         " at another node, but has ended parts of that job, which may therefore start or fail");
  }
  return tally;
}

}  // namespace

Result<Bytes> JobControl::payload(JobId id, Millis timeout) const {
  auto job = Line{target_, timeout}(call::GetJob{.id = id, .payload = true});
  if (!job) return fail(job.error());
  if (auto& payload = job->payload) return std::move(*payload);
  return fail(Code::kNotFound, "job " + id.hex() + " is " + std::string(to_string(job->state)) +
                                   ", and its payload has been deleted");
}

Result<PartReader> JobControl::part_reader(JobId id, Millis timeout) const {
  const auto job = Line{target_, timeout}(call::GetJob{id});
  if (!job) return fail(job.error());
  if (!job->parts) return fail(Code::kInvalid, "job " + id.hex() + " has no parts");
  return PartReader(target_,
                    {job->owner, job->number, job->parts->total, job->state == JobState::kActive});
}

Result<JobInfo> JobControl::latest(JobId id, Millis timeout) const {
  FanOut ask(target_, timeout);
  return control::find_latest(ask, id, Follow::kAllJobs);
}

Result<WorkflowCounts> JobControl::workflow_counts(JobId id, Millis timeout) const {
  FanOut ask(target_, timeout);
  for (unsigned tries = 1;; ++tries) {
    const auto job = control::find_latest(ask, id, Follow::kRoots);
    if (!job) return fail(job.error());
    call::CountWorkflow::Reply reply;
    if (job->workflow) {
      const auto body = ask(call::CountWorkflow{job->owner, job->number});
      if (!body && body.error().code == Code::kNotFound && tries < 3)
        continue;  // The job has moved.
      if (!body) return fail(body.error());
      if (!call::from_bytes(*body, reply) || reply.names.size() != reply.owners.size())
        return fail(Code::kProtocol, "the owner's answer is malformed");
    }
    WorkflowCounts counts;
    reply.counts.resize(static_cast<std::size_t>(kLastJobState) + 1);
    for (std::size_t state = 1; state < reply.counts.size(); ++state)
      counts.by_state[static_cast<JobState>(state)] = reply.counts[state];
    if (!job->workflow) counts.by_state[job->state] = 1;
    for (std::size_t i = 0; i < reply.owners.size(); ++i)
      counts.away.push_back({reply.owners[i], reply.names[i], true});
    return counts;
  }
}

Result<JobPage> control::search_jobs(FanOut& nodes, const JobFilter& filter, bool without_tenant,
                                     bool only_roots) {
  const auto positions = check_filter(filter).and_then([&] { return read_cursor(filter.after); });
  if (!positions) return fail(positions.error());
  if (!positions->empty() && positions->contains(0) == filter.everywhere) {
    return fail(Code::kInvalid,
                "the cursor belongs to a different search; use the same value of `everywhere` for "
                "all pages");
  }
  std::map<std::uint64_t, std::deque<JobInfo>> pages;
  const auto prepare = [&](JobQuery& query) {
    query.detail = JobQuery::Detail::kAll;
    query.without_tenant = without_tenant;
    query.only_roots = only_roots;
    if (const auto at = positions->find(query.owner.high()); at != positions->end())
      (filter.newest ? query.below : query.above) = at->second;
  };
  const auto keep = [&](const JobQuery& query, FoundJobs found) {
    for (auto& job : found.jobs) pages[query.owner.high()].push_back(std::move(job));
    return Result<void>{};
  };
  auto uncovered = search_owners(nodes, {filter, prepare, keep});
  if (!uncovered) return fail(uncovered.error());
  if (auto there = check_queue(nodes, filter, !pages.empty()); !there) return fail(there.error());
  JobPage page{.away = std::move(uncovered->away), .partial = uncovered->partial};
  merge_pages(std::move(pages), filter, *positions, page);
  return page;
}

Result<JobTally> control::count_jobs(FanOut& nodes, const JobFilter& filter, bool without_tenant) {
  if (auto good = check_filter(filter); !good) return fail(good.error());
  if (!filter.after.empty())
    return fail(Code::kInvalid, "a cursor (`after`) is allowed only when listing jobs");
  std::uint64_t count = 0;
  const auto prepare = [&](JobQuery& query) {
    query.detail = JobQuery::Detail::kCount;
    query.without_tenant = without_tenant;
  };
  const auto add = [&](const JobQuery&, const FoundJobs& found) {
    count += found.count;
    return Result<void>{};
  };
  auto uncovered = search_owners(nodes, {filter, prepare, add});
  if (!uncovered) return fail(uncovered.error());
  if (auto there = check_queue(nodes, filter, count > 0); !there) return fail(there.error());
  return JobTally{
      .count = count, .away = std::move(uncovered->away), .partial = uncovered->partial};
}

Result<bool> JobControl::stop(JobId id, Millis timeout) { return stop(id, StopOptions{}, timeout); }

Result<bool> JobControl::stop(JobId id, const StopOptions& options, Millis timeout) {
  if (auto good = check_stop(options); !good) return fail(good.error());
  const auto how = [](const JobInfo&) { return How::kStop; };
  return change_one({target_, timeout}, id, how, options, Follow::kRoots)
      .map([](const ChangedJobs& changed) { return changed.count > 0; });
}

Result<void> JobControl::remove(JobId id, Millis timeout) {
  return change_one({target_, timeout}, id, to_remove).map([](const ChangedJobs&) {});
}

Result<JobId> JobControl::retry(JobId id, Millis timeout) {
  const auto changed = change_one(
      {target_, timeout}, id, [](const JobInfo&) { return How::kRetry; }, {}, Follow::kRoots);
  if (!changed) return fail(changed.error());
  if (changed->ids.size() != 1)
    return fail(Code::kProtocol, "the node's answer does not contain the new job's id");
  return changed->ids.front();
}

Result<JobPage> JobControl::search(const JobFilter& filter, Millis timeout) const {
  FanOut nodes(target_, timeout);
  return control::search_jobs(nodes, filter);
}

Result<JobTally> JobControl::count(const JobFilter& filter, Millis timeout) const {
  FanOut nodes(target_, timeout);
  return control::count_jobs(nodes, filter);
}

Result<JobTally> JobControl::stop_all(const JobFilter& filter, Millis timeout) {
  return stop_all(filter, StopOptions{}, timeout);
}

Result<JobTally> JobControl::stop_all(const JobFilter& filter, const StopOptions& options,
                                      Millis timeout) {
  if (auto good = check_stop(options); !good) return fail(good.error());
  return change_by_filter(
      {target_, timeout},
      with_usual_states(filter, {JobState::kQueued, JobState::kDelayed, JobState::kActive}),
      [](const JobInfo& job) {
        const bool stops = !is_terminal(job.state) || control::is_unsuccessful_root(job);
        return stops ? std::optional(How::kStop) : std::nullopt;
      },
      control::Scope::kWorkflows, options);
}

Result<JobTally> JobControl::remove_all(const JobFilter& filter, Millis timeout) {
  return change_by_filter(
      {target_, timeout}, filter, [](const JobInfo& job) { return std::optional(to_remove(job)); },
      control::Scope::kWorkflows);
}

Result<JobTally> JobControl::retry_all(const JobFilter& filter, Millis timeout) {
  return change_by_filter({target_, timeout}, with_usual_states(filter, {JobState::kGivenUp}),
                          [](const JobInfo& job) {
                            return job.retried_as ? std::nullopt : std::optional(How::kRetry);
                          });
}

Result<bool> JobControl::change(JobId id, const JobChange& change, Millis timeout) {
  if (auto good = check_change(change); !good) return fail(good.error());
  const auto how = [](const JobInfo&) { return How::kAmend; };
  return change_one({target_, timeout}, id, how, change).map([](const ChangedJobs& changed) {
    return changed.count > 0;
  });
}

Result<JobTally> JobControl::change_all(const JobFilter& filter, const JobChange& change,
                                        Millis timeout) {
  if (auto good = check_change(change); !good) return fail(good.error());
  std::vector states{JobState::kDelayed};
  if (change.priority) states.push_back(JobState::kQueued);
  const auto selected = with_usual_states(filter, std::move(states));
  const auto choose = [](const JobInfo& job) {
    return is_terminal(job.state) ? std::nullopt : std::optional(How::kAmend);
  };
  return change_by_filter({target_, timeout}, selected, choose, control::Scope::kJobs, change);
}

}  // namespace headrace
