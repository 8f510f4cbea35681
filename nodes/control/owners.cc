#include "nodes/control/owners.h"

#include <map>

#include "headrace/limits/fields.h"
#include "nodes/threads/interrupt.h"

namespace headrace::control {
namespace {

Result<void> change_page(const Line& ask, const std::vector<JobInfo>& jobs, Choose choose,
                         JobTally& tally) {
  std::map<How, std::vector<std::uint64_t>> numbers;
  for (const auto& job : jobs) {
    if (const auto how = choose(job)) numbers[*how].push_back(job.number);
  }
  for (auto& [how, those] : numbers) {
    const auto changed = ask(call::ChangeJobs{jobs.front().owner, how, std::move(those)});
    if (!changed) return fail(changed.error());
    tally.count += changed->count;
    tally.refused += changed->refused;
    if (tally.why.empty()) tally.why = changed->why.message;
  }
  return {};
}

}  // namespace

Result<std::vector<OwnerInfo>> each_owner(
    const Line& ask, bool everywhere, const std::function<Result<void>(const OwnerInfo&)>& use) {
  auto view = everywhere ? ask(call::ViewQueues{}) : QueueView{.owners = {OwnerInfo{}}};
  if (!view) return fail(view.error());
  std::vector<OwnerInfo> away;
  Error last{Code::kUnreachable, "no node with a data directory is reachable"};
  for (auto& owner : view->owners) {
    if (const auto used = owner.away ? Result<void>{} : use(owner); !used) {
      last = used.error();
      if ((last.code != Code::kUnreachable && last.code != Code::kTimeout) ||
          runtime::interrupted())
        return fail(last);
      owner.away = true;
    }
    if (owner.away) away.push_back(owner);
  }
  if (away.size() == view->owners.size()) return fail(last);
  return away;
}

Result<FoundJobs> find_at(const Line& ask, JobFilter filter, JobQuery& query) {
  for (FoundJobs all;;) {
    auto page = ask(call::FindJobs{filter, query});
    if (!page) return page;
    if (page->end == 0 && (is_beyond_release(filter) || query.detail != JobQuery::Detail::kAll)) {
      return fail(Code::kUnreachable,
                  "the node runs release 0.1, which can only list jobs by one state and one topic; "
                  "upgrade that node");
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

Result<JobTally> change_all(const Line& ask, JobFilter filter, Choose choose) {
  filter.limit = limits::kChangedJobs;
  filter.newest = false;
  if (auto good = check_filter(filter); !good) return fail(good.error());
  if (!filter.after.empty())
    return fail(Code::kInvalid, "a cursor (`after`) is allowed only when listing jobs");
  JobTally tally;
  auto away = each_owner(ask, filter.everywhere, [&](const OwnerInfo& owner) -> Result<void> {
    for (JobQuery query{JobQuery::Detail::kBrief, owner.id}; !runtime::interrupted();) {
      const auto page = find_at(ask, filter, query);
      if (!page) return fail(page.error());
      query.below =
          std::min(query.below, page->end);  // else new lives that fail at once would keep it going
      if (auto changed = change_page(ask, page->jobs, choose, tally);
          !changed || page->jobs.size() < filter.limit)
        return changed;
    }
    return fail(Code::kTimeout, "the wait was interrupted");
  });
  if (!away && tally.count == 0) return fail(away.error());
  if (!away)
    return fail(Code::kOutcomeUnknown, "failed after changing " + std::to_string(tally.count) +
                                           " jobs: " + away.error().message);
  if (auto there = check_queue(ask, filter, tally.count + tally.refused > 0); !there)
    return fail(there.error());
  tally.away = std::move(*away);
  return tally;
}

Result<void> check_queue(const Line& ask, const JobFilter& filter, bool found) {
  if (found || filter.queue.empty() || !filter.after.empty()) return {};
  return ask(call::ViewQueues{call::ViewQueues::Part::kQueues, {}, filter.queue})
      .map([](const QueueView&) {});
}

}  // namespace headrace::control
