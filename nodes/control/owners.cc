#include "nodes/control/owners.h"

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <unordered_map>

#include "core/base/utf8.h"
#include "core/queue/queue_spec.h"
#include "headrace/limits/fields.h"
#include "nodes/control/workflow_changes.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace::control {
namespace {

constexpr Millis kPatienceOfRetries{500};

bool is_unanswered(const Error& error) {
  return (error.code == Code::kUnreachable || error.code == Code::kTimeout) &&
         !runtime::interrupted();
}

Result<std::vector<NodeId>> workers_named(const Line& ask, const std::string& name) {
  if (name.empty()) return {};
  const auto members = ask(call::ListMembers{});
  if (!members) return fail(members.error());
  std::vector<NodeId> nodes;
  if (const auto id = NodeId::parse(name)) nodes.push_back(*id);
  for (const auto& member : *members) {
    if (member.name == name || member.host == name || display_name(member) == name)
      nodes.push_back(member.id);
  }
  return nodes;
}

// Finds up to the filter's limit of jobs, in as many calls as that takes, and advances `query` past
// them. `first` is the answer to the first call, if that call has been made already.
Result<FoundJobs> find_at(const Line& ask, JobFilter filter, JobQuery& query,
                          std::optional<FoundJobs> first = {});

// An owner of release 0.2 ignores the conditions of is_refined(), and a node of that release drops
// them when it forwards the call. The caller then reads all candidates and applies the conditions.
Result<FoundJobs> find_and_refine(const Line& ask, const JobFilter& filter, JobQuery& query) {
  const bool counts = query.detail == JobQuery::Detail::kCount;
  JobFilter candidates = filter;
  candidates.limit = limits::kChangedJobs;
  candidates.retried.reset();
  candidates.worker.clear();
  JobQuery next{counts ? JobQuery::Detail::kBrief : query.detail, query.owner, query.above,
                query.below};
  for (FoundJobs all; !runtime::interrupted();) {
    auto page = find_at(ask, candidates, next);
    if (!page) return page;
    if (all.end == 0) all.end = page->end;
    next.below = std::min(next.below, all.end);
    for (auto& job : page->jobs) {
      if (!counts && all.count >= filter.limit) return all;
      (filter.newest ? query.below : query.above) = job.number;
      if ((filter.retried && *filter.retried != job.retried_as.has_value()) ||
          !takes_worker(filter, query, job.consumer, {}, {}) || !query.takes_queue(job.queue))
        continue;
      ++all.count;
      if (!counts) all.jobs.push_back(std::move(job));
    }
    if (page->jobs.size() < candidates.limit) return all;
  }
  return fail(Code::kTimeout, "the wait was interrupted");
}

Result<FoundJobs> find_at(const Line& ask, JobFilter filter, JobQuery& query,
                          std::optional<FoundJobs> first) {
  spell_out_failed(filter);
  for (FoundJobs all;; first.reset()) {
    auto page = first ? Result<FoundJobs>(std::move(*first)) : ask(call::FindJobs{filter, query});
    if (!page) return page;
    if (page->end == 0 && (is_beyond_release(filter) || query.detail != JobQuery::Detail::kAll ||
                           !query.takes_queue(job::kDefaultQueue))) {
      return fail(Code::kUnreachable,
                  "the node runs release 0.1, which can only list jobs by one state and one topic; "
                  "upgrade that node");
    }
    // An older owner, or an older node that forwards the call, has dropped the condition.
    if (selects_adder(filter, {}) && !page->by_adder) {
      return fail(
          Code::kUnreachable,
          "the owner node, or the node that forwards the call, runs release 0.3 or earlier, "
          "which cannot select jobs by credential or tenant; upgrade that node");
    }
    if (page->end != 0 && !page->refined && is_refined(filter, query)) {
      auto rest = find_and_refine(ask, filter, query);
      if (!rest) return rest;
      rest->jobs.insert(rest->jobs.begin(), all.jobs.begin(), all.jobs.end());
      rest->count += all.count;
      return rest;
    }
    if (all.end == 0) all.end = page->end;
    all.count += page->count;
    if (page->jobs.empty()) return all;
    (filter.newest ? query.below : query.above) = page->jobs.back().number;
    filter.limit -= std::min(filter.limit, page->jobs.size());
    std::move(page->jobs.begin(), page->jobs.end(), std::back_inserter(all.jobs));
    if (!page->cut || filter.limit == 0) return all;
  }
}

// An owner with a zero ID is the node's own owner. Only the first call goes to all owners at once.
Result<void> search_at(FanOut& nodes, const OwnerSearch& search, const JobQuery& common,
                       std::vector<OwnerInfo>& owners) {
  JobFilter filter = search.filter;
  spell_out_failed(filter);
  const auto query_for = [&](const OwnerInfo& owner) {
    JobQuery query = common;
    query.owner = owner.id;
    search.prepare(query);
    return query;
  };
  return ask_owners(
      nodes, owners,
      [&](const OwnerInfo& owner) {
        return call::FindJobs{filter, query_for(owner)};
      },
      [&](const OwnerInfo& owner, Result<Answer> first) -> Result<void> {
        if (!first) return fail(first.error());
        JobQuery query = query_for(owner);
        auto found =
            find_at(nodes.line(), search.filter, query, std::get<FoundJobs>(std::move(*first)));
        if (!found) return fail(found.error());
        return search.use(query, std::move(*found));
      });
}

// Searches the node's own owner for its local queues, and all owners for the cluster queues. A job
// of a cluster queue may be on its way to the home node, or may have finished at an earlier home.
Result<Uncovered> with_cluster_queues(FanOut& nodes, const OwnerSearch& search, JobQuery query) {
  const Line& ask = nodes.line();
  const JobFilter& filter = search.filter;
  // Release 0.1 has no cluster queues, and would not answer a call about queues.
  const auto probe = ask(call::FindJobs{{.limit = 0}, {JobQuery::Detail::kBrief}});
  if (!probe) return fail(probe.error());
  const auto known = probe->end == 0 ? QueueView{} : ask(call::ViewQueues{});
  if (!known) return fail(known.error());
  std::vector<OwnerInfo> own(1), owners = known->owners;
  if (owners.size() <= 1)
    return search_at(nodes, search, query, own).map([] { return Uncovered{}; });
  const auto view = ask(call::ViewQueues{call::ViewQueues::Part::kQueues});
  if (!view) return fail(view.error());
  std::set<std::string> homes;
  for (const auto& queue : view->queues) {
    if (queue.home.empty() || (!filter.queue.empty() && filter.queue != queue.name)) continue;
    query.queues.push_back(queue.name);
    homes.insert(queue.home);
  }
  Uncovered uncovered{.partial = filter.queue.empty() || homes.empty()};
  query.other_queues = true;
  if (uncovered.partial) {
    if (auto done = search_at(nodes, search, query, own); !done) return fail(done.error());
  }
  if (homes.empty()) return uncovered;
  query.other_queues = false;
  if (!filter.queue.empty()) query.queues.clear();
  if (auto done = search_at(nodes, search, query, owners); !done && !is_unanswered(done.error()))
    return fail(done.error());
  std::erase_if(owners, [&](const OwnerInfo& owner) {
    const bool is_home = homes.contains(owner.name);
    uncovered.partial |= owner.away && !is_home;
    return !is_home;
  });
  uncovered.away = away_among(std::move(owners));
  return uncovered;
}

// The roots stay while their stops are not confirmed.
Result<void> stop_before_erasing(const Line& ask, std::vector<const JobInfo*>& jobs,
                                 JobTally& tally) {
  const auto is_root = [](const JobInfo* job) { return is_unsuccessful_root(*job); };
  std::vector<const JobInfo*> roots;
  std::ranges::copy_if(jobs, std::back_inserter(roots), is_root);
  WorkflowStops stops(ask, {});
  auto good = stops.add_finished(roots).and_then([&] { return stops.finish(); });
  if (good || good.error().code != Code::kUnreachable) return good;
  tally.refused += std::erase_if(jobs, is_root);
  if (tally.why.empty()) tally.why = good.error().message;
  return {};
}

// What the caller must attend to after it has changed jobs.
struct Remainder {
  WorkflowStops stops;
  bool has_moving_jobs = false;  // An owner has refused jobs that are on their way to another one.
  std::set<JobId> refused_retries{};
  // Pages of parts, which wait because a later page or owner may have a root that is refused.
  std::vector<std::pair<NodeId, std::vector<JobToRetry>>> parts_to_retry{};
};

void add_to_tally(JobTally& tally, const ChangedJobs& changed) {
  tally.count += changed.count;
  tally.ids.insert(tally.ids.end(), changed.ids.begin(), changed.ids.end());
  tally.refused += changed.refused;
  if (tally.why.empty()) tally.why = changed.why.message;
}

Result<ChangedJobs> retry_all_but_parts(const Line& ask, const std::vector<const JobInfo*>& jobs,
                                        Remainder& remainder) {
  auto& [owner, parts] = remainder.parts_to_retry.emplace_back(jobs.front()->owner, 0);
  std::vector<JobToRetry> others;
  for (const JobInfo* job : jobs) (job->parent ? parts : others).push_back(to_retry(*job));
  return retry_jobs(ask, owner, others, kPatienceOfRetries, remainder.refused_retries);
}

Result<void> retry_parts(const Line& ask, Remainder& remainder, JobTally& tally) {
  for (const auto& [owner, parts] : std::exchange(remainder.parts_to_retry, {})) {
    const auto done = retry_jobs(ask, owner, parts, kPatienceOfRetries, remainder.refused_retries);
    if (!done && done.error().code != Code::kUnreachable) return fail(done.error());
    add_to_tally(tally, done ? *done : ChangedJobs{.refused = parts.size(), .why = done.error()});
  }
  return {};
}

Result<void> change_jobs(const Line& ask, const std::vector<JobInfo>& jobs, const Choose& choose,
                         JobTally& tally, Remainder& remainder, const ChangeOptions& options) {
  std::map<How, std::vector<const JobInfo*>> chosen;
  std::vector<const JobInfo*> finished_roots;  // A stop does not count them.
  for (const auto& job : jobs) {
    if (const auto how = choose(job))
      (how == How::kStop && is_unsuccessful_root(job) ? finished_roots : chosen[*how])
          .push_back(&job);
  }
  if (auto good = remainder.stops.add_finished(finished_roots); !good) return good;
  for (auto& [how, those] : chosen) {
    if (how == How::kErase) {
      if (auto good = stop_before_erasing(ask, those, tally); !good) return good;
    }
    call::ChangeJobs call{jobs.front().owner, how};
    for (const JobInfo* job : those) call.numbers.push_back(job->number);
    const bool needs_new_owner = !std::holds_alternative<StopOptions>(options) ||
                                 std::get<StopOptions>(options).kill_after.has_value();
    auto changed = how == How::kRetry ? retry_all_but_parts(ask, those, remainder)
                                      : ask_change(ask, std::move(call), options);
    if (changed) {
      // A refused kill, and the refused retry of a workflow, have the same code.
      const auto may_move = [retries = how == How::kRetry](const JobInfo* job) {
        return job->state != JobState::kActive && !(retries && job->workflow);
      };
      remainder.has_moving_jobs |= changed->refused > 0 &&
                                   changed->why.code == Code::kUnreachable &&
                                   std::ranges::any_of(those, may_move);
    } else if (changed.error().code == Code::kUnreachable && needs_new_owner &&
               answers_searches(ask, jobs.front().owner)) {
      changed = ChangedJobs{.refused = those.size(), .why = changed.error()};
    } else {
      return fail(changed.error());
    }
    add_to_tally(tally, *changed);
    if (how < How::kErase) remainder.stops.add(those, *changed);
  }
  return {};
}

// A root is DELAYED while it has unfinished parts, so only such a filter can have ended one. A filter
// without states needs no further search, because it also selects the roots that it has ended.
bool may_have_ended_roots(const JobFilter& filter) {
  return filter.state == JobState::kDelayed ||
         std::ranges::count(filter.states, JobState::kDelayed) > 0;
}

// Stops those `open` workflows again whose roots an earlier call with `filter` may have ended.
// That call may have left a stop unconfirmed, or a sweep unfinished.
Result<void> resume_stops(const Line& ask, JobFilter filter, const std::set<JobId>& open,
                          const ChangeOptions& options, std::vector<OwnerInfo>& away) {
  if (open.empty()) return {};
  filter.state.reset();
  filter.states = {JobState::kStopped, JobState::kDropped};
  WorkflowStops stops(ask, options, Kills::kUnlessStopping);
  Result<void> good;
  const auto note = [&](const JobInfo& job) -> std::optional<How> {
    if (good && is_root_with_open_parts(job) && open.contains(*job.workflow))
      good = stops.add_finished({&job});
    return std::nullopt;
  };
  return change_all(ask, std::move(filter), note, Scope::kOnePass).and_then([&](const JobTally&) {
    return good ? stops.finish(&away) : good;
  });
}

// One change by filter. A pass over several owners misses the jobs that move between them meanwhile,
// and an owner refuses the jobs that it has sent. Further passes take these jobs. A refused job can
// arrive during the next pass, which then misses the job at both owners. The change therefore ends
// only after two successive passes without such a refusal.
//
// Further passes must spare new jobs and the effects of the first pass, such as a dropped job or a
// copy that has failed again. They therefore change only jobs that the first pass, or a listing
// before that pass, has chosen for the same change. This rule compares no clocks.
class ChangePasses final {
 public:
  ChangePasses(const Line& ask, const JobFilter& filter, const Choose& choose, Scope scope,
               const ChangeOptions& options)
      : ask_(ask), filter_(filter), choose_(choose), scope_(scope), options_(options) {}

  Result<void> run() {
    auto good = covers_several_owners().and_then(
        [this](bool several) { return several ? pass_until_settled() : pass(choose_); });
    return good && scope_ == Scope::kWorkflows ? stop_workflows() : good;
  }
  JobTally& tally() { return tally_; }

 private:
  struct Chosen {
    How how{};
    std::optional<WallTime> started{};
  };

  Result<bool> covers_several_owners() {
    if (scope_ == Scope::kOnePass || !(filter_.everywhere || filter_.cluster_queues)) return false;
    std::size_t owners = 0;
    const auto select_nothing = [](JobQuery& query) {
      query.detail = JobQuery::Detail::kBrief;
      query.below = 1;
    };
    const auto count = [&](const JobQuery&, const FoundJobs&) {
      ++owners;
      return Result<void>{};
    };
    return search_owners(nodes_, {filter_, select_nothing, count}).map([&](const Uncovered& rest) {
      return owners + rest.away.size() > 1;
    });
  }

  Result<void> pass_until_settled() {
    constexpr Millis kLongestPause{1000};
    auto good = pass([this](const JobInfo& job) {
      note_choice(job);
      return std::nullopt;
    });
    tally_.away.clear();
    if (good) good = pass([this](const JobInfo& job) { return note_choice(job); });
    const auto deadline = runtime::deadline_after(runtime::mono_now(), ask_.timeout);
    for (Millis pause{20}; good && !chosen_.empty(); pause = std::min(2 * pause, kLongestPause)) {
      const bool had_moving_jobs = std::exchange(remainder_.has_moving_jobs, false);
      if (had_moving_jobs) std::this_thread::sleep_for(pause);
      good =
          pass([this](const JobInfo& job) { return is_left(job) ? choose_(job) : std::nullopt; });
      // Only a JobChange waits for jobs that may have been sent to an offline owner.
      const bool waits = runtime::mono_now() < deadline &&
                         (tally_.away.empty() || std::holds_alternative<JobChange>(options_));
      if (remainder_.has_moving_jobs ? !waits : !had_moving_jobs) break;
    }
    return good;
  }

  std::optional<How> note_choice(const JobInfo& job) {
    const auto how = choose_(job);
    if (how) chosen_[job.id] = {*how, job.started};
    return how;
  }

  // Whether the job was chosen, and does not show the change yet.
  bool is_left(const JobInfo& job) const {
    const auto found = chosen_.find(job.id);
    if (found == chosen_.end() || choose_(job) != found->second.how) return false;
    const auto& [how, started] = found->second;
    if (const auto* change = std::get_if<JobChange>(&options_)) {
      if (change->run_now && job.started && job.started != started) return false;
      return change->priority.value_or(job.priority) != job.priority ||
             (change->run_now && job.state == JobState::kDelayed && !job.parts);
    }
    if (is_terminal(job.state)) return how != How::kStop;
    if (job.state == JobState::kActive && std::get<StopOptions>(options_).kill_after)
      return !job.kill_at;
    // A stored stop follows a moving root.
    if (how == How::kStop && !job.parent && job.workflow &&
        remainder_.stops.contains(*job.workflow))
      return false;
    return how == How::kRetry || !job.stopping;
  }

  // Each pass meets the refused jobs again, so only the last pass counts them.
  Result<void> pass(const Choose& choose) {
    tally_.refused = 0;
    tally_.why.clear();
    remainder_.refused_retries.clear();
    // The round only finds where the matching jobs of each owner begin. The jobs are read again just
    // before the change, because the round may have waited long for a silent owner.
    OwnerSearch search{
        filter_, [](JobQuery& query) { query.detail = JobQuery::Detail::kBrief; },
        [&](JobQuery& query, const FoundJobs& first) { return change_at(query, first, choose); }};
    search.filter.limit = 1;
    const auto uncovered = search_owners(nodes_, search);
    if (!uncovered) return fail(uncovered.error());
    tally_.partial |= uncovered->partial;
    for (const OwnerInfo& owner : uncovered->away) {
      if (std::ranges::count(tally_.away, owner.id, &OwnerInfo::id) == 0)
        tally_.away.push_back(owner);
    }
    return retry_parts(ask_, remainder_, tally_);
  }

  Result<void> change_at(JobQuery& query, const FoundJobs& first, const Choose& choose) {
    if (scope_ == Scope::kWorkflows && std::ranges::count(answered_, query.owner) == 0) {
      answered_.push_back(query.owner);
      if (may_have_ended_roots(filter_)) {
        if (auto found = find_open_workflows(ask_, query.owner, open_); !found) return found;
      }
    }
    if (first.jobs.empty()) return {};
    query.above = first.jobs.front().number - 1;
    while (!runtime::interrupted()) {
      const auto page = find_at(ask_, filter_, query);
      if (!page) return fail(page.error());
      // Otherwise retried jobs that fail at once would keep the loop going.
      query.below = std::min(query.below, page->end);
      auto changed = change_jobs(ask_, page->jobs, choose, tally_, remainder_, options_);
      if (!changed || page->jobs.size() < filter_.limit) return changed;
    }
    return fail(Code::kTimeout, "the wait was interrupted");
  }

  Result<void> stop_workflows() {
    auto good = remainder_.stops.add_tag(filter_, answered_);
    std::erase_if(open_, [this](const JobId& root) { return remainder_.stops.contains(root); });
    if (good) good = remainder_.stops.finish(&tally_.away);
    return good ? resume_stops(ask_, filter_, open_, options_, tally_.away) : good;
  }

  const Line& ask_;
  const JobFilter& filter_;
  const Choose& choose_;
  const Scope scope_;
  const ChangeOptions& options_;
  FanOut nodes_{ask_.target, ask_.timeout};  // A silent owner costs one timeout in all passes.
  Remainder remainder_{{ask_, options_}};
  JobTally tally_;
  std::unordered_map<JobId, Chosen> chosen_;
  std::vector<NodeId> answered_;
  std::set<JobId> open_;  // See find_open_workflows().
};

}  // namespace

Result<void> ask_owners(FanOut& nodes, std::vector<OwnerInfo>& owners,
                        const std::function<call::Any(const OwnerInfo&)>& call_for,
                        const std::function<Result<void>(const OwnerInfo&, Result<Answer>)>& use) {
  Error last{Code::kUnreachable, "no node with a data directory is reachable"};
  bool failed = false;
  for (OwnerInfo& owner : owners) {
    if (owner.away) continue;
    nodes.ask_any(owner.id, call_for(owner), [&](Result<Answer> answer) {
      const auto used = failed ? Result<void>{} : use(owner, std::move(answer));
      if (used) return;
      last = used.error();
      failed = !is_unanswered(last);
      owner.away = !failed;
    });
  }
  nodes.wait();
  if (failed || std::ranges::all_of(owners, &OwnerInfo::away)) return fail(last);
  return {};
}

std::vector<OwnerInfo> away_among(std::vector<OwnerInfo> owners) {
  std::erase_if(owners, [](const OwnerInfo& owner) { return !owner.away; });
  return owners;
}

Result<Uncovered> search_owners(FanOut& nodes, const OwnerSearch& search) {
  const JobFilter& filter = search.filter;
  auto workers = workers_named(nodes.line(), filter.worker);
  if (!workers) return fail(workers.error());
  JobQuery query{.workers = std::move(*workers)};
  if (filter.cluster_queues && !filter.everywhere)
    return with_cluster_queues(nodes, search, std::move(query));
  auto view =
      filter.everywhere ? nodes.line()(call::ViewQueues{}) : QueueView{.owners = {OwnerInfo{}}};
  if (!view) return fail(view.error());
  if (auto done = search_at(nodes, search, query, view->owners); !done) return fail(done.error());
  return Uncovered{away_among(std::move(view->owners))};
}

bool answers_searches(const Line& ask, const NodeId& owner) {
  return ask(call::FindJobs{{.limit = 0}, {JobQuery::Detail::kBrief, owner}}).has_value();
}

Result<ChangedJobs> ask_change(const Line& ask, call::ChangeJobs call,
                               const ChangeOptions& options) {
  if (const auto* change = std::get_if<JobChange>(&options)) {
    if (change->priority) call.priority = static_cast<std::uint8_t>(*change->priority);
    call.run_now = change->run_now;
    return ask(std::move(call));
  }
  const auto& stop = std::get<StopOptions>(options);
  if (stop.kill_after) call.kill_after = static_cast<std::uint64_t>(stop.kill_after->count());
  auto changed = ask(std::move(call));
  // A node forwards the call to an older owner if it does not know that owner's release yet.
  if (changed && stop.kill_after && !changed->knows_kills) {
    return fail(Code::kProtocol,
                "the stop was carried out without a kill, because the owner node runs release 0.3 "
                "or earlier; upgrade that node");
  }
  return changed;
}

Result<void> change_page(const Line& ask, const std::vector<JobInfo>& jobs, const Choose& choose,
                         JobTally& tally, const ChangeOptions& options) {
  Remainder remainder{{ask, options}};
  return change_jobs(ask, jobs, choose, tally, remainder, options)
      .and_then([&] { return retry_parts(ask, remainder, tally); })
      .and_then([&] { return remainder.stops.finish(); });
}

Result<JobTally> change_all(const Line& ask, JobFilter filter, const Choose& choose, Scope scope,
                            const ChangeOptions& options) {
  filter.limit = limits::kChangedJobs;
  filter.newest = false;
  if (auto good = check_filter(filter); !good) return fail(good.error());
  if (!filter.after.empty())
    return fail(Code::kInvalid, "a cursor (`after`) is allowed only when listing jobs");
  ChangePasses passes(ask, filter, choose, scope, options);
  const auto good = passes.run();
  JobTally& tally = passes.tally();
  if (!good && tally.count == 0) return fail(good.error());
  if (!good)
    return fail(Code::kOutcomeUnknown, "failed after changing " + std::to_string(tally.count) +
                                           " jobs: " + good.error().message);
  if (auto there = check_queue(ask, filter, tally.count + tally.refused > 0); !there)
    return fail(there.error());
  return std::move(tally);
}

Result<void> find_open_workflows(const Line& ask, const NodeId& owner, std::set<JobId>& open) {
  const JobFilter filter{.limit = limits::kChangedJobs,
                         .states = {JobState::kStopped, JobState::kDropped, JobState::kExpired,
                                    JobState::kError, JobState::kGivenUp}};
  JobQuery query{.detail = JobQuery::Detail::kBrief, .owner = owner, .only_open_parents = true};
  while (!runtime::interrupted()) {
    const auto page = find_at(ask, filter, query);
    if (!page) return fail(page.error());
    for (const JobInfo& job : page->jobs) {
      if (!job.parts || !job.workflow) return {};  // The answer comes from an older release.
      open.insert(*job.workflow);
    }
    if (page->jobs.size() < filter.limit) return {};
  }
  return fail(Code::kTimeout, "the wait was interrupted");
}

Result<void> check_queue(const Line& ask, const JobFilter& filter, bool found) {
  if (found || filter.queue.empty() || !filter.after.empty()) return {};
  return ask(call::ViewQueues{call::ViewQueues::Part::kQueues, {}, filter.queue})
      .map([](const QueueView&) {});
}

Result<NodeId> owner_named(const Line& ask, const std::string& name) {
  auto view = ask(call::ViewQueues{});
  if (!view) return fail(view.error());
  auto& owners = view->owners;
  std::erase_if(owners,
                [&](const auto& one) { return one.name != name && NodeId::parse(name) != one.id; });
  if (owners.empty()) {
    return fail(Code::kNotFound, "no node with a data directory has the name or id " + shown(name) +
                                     "; `headrace members` lists the nodes");
  }
  std::erase_if(owners, [](const auto& one) { return one.away; });
  if (owners.size() == 1) return owners.front().id;
  if (owners.empty()) return fail(Code::kUnreachable, "node " + shown(name) + " is offline");
  return fail(Code::kInvalid, "several nodes are called " + shown(name) + ": give an id");
}

}  // namespace headrace::control
