#include "core/control/owner_search.h"

#include <algorithm>
#include <set>

#include "headrace/limits/fields.h"

namespace headrace::control {
namespace {

Result<std::vector<NodeId>> workers_named(CallChannel& ask, const std::string& name) {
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

// An owner with a zero ID is the node's own owner. Only the first call goes to all owners at once.
Result<void> search_at(CallChannel& ask, const OwnerSearch& search, const JobQuery& common,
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
      ask, owners,
      [&](const OwnerInfo& owner) {
        return call::FindJobs{filter, query_for(owner)};
      },
      [&](const OwnerInfo& owner, Result<Answer> first) -> Result<void> {
        if (!first) return fail(first.error());
        JobQuery query = query_for(owner);
        auto found = find_at(ask, search.filter, query, std::get<FoundJobs>(std::move(*first)));
        if (!found) return fail(found.error());
        return search.use(query, std::move(*found));
      });
}

Result<Uncovered> at_own_owner(CallChannel& ask, OwnerSearch search, const JobQuery& query) {
  Uncovered uncovered;
  search.use = [&uncovered, use = std::move(search.use)](JobQuery& rest, FoundJobs found) {
    uncovered = {{}, found.has_other_owners, found.queue_elsewhere};
    return use(rest, std::move(found));
  };
  std::vector<OwnerInfo> own(1);
  return search_at(ask, search, query, own).map([&] { return uncovered; });
}

// Searches the node's own owner for its local queues, and all owners for the cluster queues. A job
// of a cluster queue may be on its way to the home node, or may have finished at an earlier home.
Result<Uncovered> with_cluster_queues(CallChannel& ask, const OwnerSearch& search, JobQuery query) {
  const JobFilter& filter = search.filter;
  const auto known = ask(call::ViewQueues{});
  if (!known) return fail(known.error());
  std::vector<OwnerInfo> own(1), owners = known->owners;
  if (owners.size() <= 1) return search_at(ask, search, query, own).map([] { return Uncovered{}; });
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
    if (auto done = search_at(ask, search, query, own); !done) return fail(done.error());
  }
  if (homes.empty()) return uncovered;
  query.other_queues = false;
  if (!filter.queue.empty()) query.queues.clear();
  if (auto done = search_at(ask, search, query, owners); !done && !is_unanswered(ask, done.error()))
    return fail(done.error());
  std::erase_if(owners, [&](const OwnerInfo& owner) {
    const bool is_home = homes.contains(owner.name);
    uncovered.partial |= owner.away && !is_home;
    return !is_home;
  });
  uncovered.away = away_among(std::move(owners));
  return uncovered;
}

}  // namespace

Result<FoundJobs> find_at(CallChannel& ask, JobFilter filter, JobQuery& query,
                          std::optional<FoundJobs> first) {
  spell_out_failed(filter);
  for (FoundJobs all;; first.reset()) {
    auto page = first ? Result<FoundJobs>(std::move(*first)) : ask(call::FindJobs{filter, query});
    if (!page) return page;
    if (all.end == 0) all.end = page->end;
    all.count += page->count;
    all.passed_below = page->passed_below;
    all.has_other_owners = page->has_other_owners;
    all.queue_elsewhere = page->queue_elsewhere;
    if (page->jobs.empty()) return all;
    (filter.newest ? query.below : query.above) = page->jobs.back().number;
    filter.limit -= std::min(filter.limit, page->jobs.size());
    std::move(page->jobs.begin(), page->jobs.end(), std::back_inserter(all.jobs));
    if (!page->cut || filter.limit == 0) return all;
  }
}

Result<void> ask_owners(CallChannel& ask, std::vector<OwnerInfo>& owners,
                        const std::function<call::Any(const OwnerInfo&)>& call_for,
                        const std::function<Result<void>(const OwnerInfo&, Result<Answer>)>& use) {
  Error last{Code::kUnreachable, "no store is reachable"};
  bool failed = false;
  for (OwnerInfo& owner : owners) {
    if (owner.away) continue;
    ask.ask_in_round(owner.id, call_for(owner), [&](Result<Answer> answer) {
      const auto used = failed ? Result<void>{} : use(owner, std::move(answer));
      if (used) return;
      last = used.error();
      failed = !is_unanswered(ask, last);
      owner.away = !failed;
    });
  }
  ask.wait();
  if (failed || std::ranges::all_of(owners, &OwnerInfo::away)) return fail(last);
  return {};
}

std::vector<OwnerInfo> away_among(std::vector<OwnerInfo> owners) {
  std::erase_if(owners, [](const OwnerInfo& owner) { return !owner.away; });
  return owners;
}

Result<Uncovered> search_owners(CallChannel& ask, const OwnerSearch& search) {
  const JobFilter& filter = search.filter;
  auto workers = workers_named(ask, filter.worker);
  if (!workers) return fail(workers.error());
  JobQuery query{.workers = std::move(*workers)};
  if (filter.cluster_queues && !filter.everywhere)
    return with_cluster_queues(ask, search, std::move(query));
  if (!filter.everywhere) return at_own_owner(ask, search, query);
  auto view = ask(call::ViewQueues{});
  if (!view) return fail(view.error());
  if (auto done = search_at(ask, search, query, view->owners); !done) return fail(done.error());
  return Uncovered{away_among(std::move(view->owners))};
}

Result<void> find_open_workflows(CallChannel& ask, const NodeId& owner, std::set<JobId>& open) {
  const JobFilter filter{.limit = limits::kChangedJobs,
                         .states = {JobState::kStopped, JobState::kDropped, JobState::kExpired,
                                    JobState::kError, JobState::kGivenUp}};
  JobQuery query{.detail = JobQuery::Detail::kBrief, .owner = owner, .only_open_parents = true};
  while (!ask.is_interrupted()) {
    const auto page = find_at(ask, filter, query);
    if (!page) return fail(page.error());
    for (const JobInfo& job : page->jobs) {
      if (job.workflow) open.insert(*job.workflow);
    }
    if (page->jobs.size() < filter.limit) return {};
  }
  return fail(Code::kTimeout, "the wait was interrupted");
}

Result<void> check_queue(CallChannel& ask, const JobFilter& filter, bool found) {
  if (found || filter.queue.empty() || !filter.after.empty()) return {};
  return ask(call::ViewQueues{call::ViewQueues::Part::kQueues, {}, filter.queue})
      .map([](const QueueView&) {});
}

}  // namespace headrace::control
