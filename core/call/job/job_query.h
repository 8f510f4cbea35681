// The parts of a search at one owner that JobFilter lacks, and the encoding of newer filter fields.
#pragma once

#include <algorithm>
#include <utility>

#include "core/rows/hosts.h"
#include "headrace/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct JobQuery {
  enum class Detail : std::uint8_t {
    kAsReleased,  // The fields that release 0.1 reports. The rest of the query is not sent.
    kAll,
    kBrief,  // Without results, errors, parameters, progress, checkpoint and log.
    kCount,  // Only counts the jobs, without a limit.
  } detail = Detail::kAsReleased;
  NodeId owner{};  // Zero means the receiving node's store, or else that node's owner.
  std::uint64_t above = 0, below = UINT64_MAX;  // Bounds for the job numbers.
  std::vector<NodeId> workers{};                // The members that JobFilter::worker names.
  // Unless `queues` is empty, a job must be in one of them, or with `other_queues` in none of them.
  std::vector<std::string> queues{};
  bool other_queues = false;
  bool without_tenant = false;  // Leaves out the jobs that have a JobInfo::tenant.
  // Only finished parents that still have unfinished parts. An older node ignores this condition.
  bool only_open_parents = false;
  // Only the roots of workflows, without error handlers. An older node ignores this condition.
  bool only_roots = false;

  bool takes_queue(std::string_view queue) const {
    return queues.empty() || (std::ranges::find(queues, queue) == queues.end()) == other_queues;
  }
};

// Whether the search has conditions that a node of release 0.2 would ignore. FoundJobs::refined
// tells the caller that the owner has applied them.
inline bool is_refined(const JobFilter& filter, const JobQuery& query) {
  return filter.retried || !filter.worker.empty() || !query.queues.empty();
}

// Whether the search has conditions that a node of release 0.3 would ignore. FoundJobs::by_adder
// tells the caller that the owner has applied them.
inline bool selects_adder(const JobFilter& filter, const JobQuery& query) {
  return !filter.credential.empty() || !filter.tenant.empty() || query.without_tenant;
}

// JobFilter::failed is not sent. It stands for the conditions that this function sets.
inline void spell_out_failed(JobFilter& filter) {
  if (!std::exchange(filter.failed, false)) return;
  filter.retried = false;
  if (!filter.state && filter.states.empty())
    filter.states.assign(std::begin(kFailedStates), std::end(kFailedStates));
}

// Whether a job matches JobFilter::worker. `name` and `host` are empty unless they were stored.
inline bool takes_worker(const JobFilter& filter, const JobQuery& query,
                         const std::optional<NodeId>& node, const std::string& name,
                         const std::string& host) {
  return filter.worker.empty() || filter.worker == name || filter.worker == host ||
         (!name.empty() && filter.worker == display_name(host, name)) ||
         (node && std::ranges::find(query.workers, *node) != query.workers.end());
}

// Whether an owner of release 0.1 would ignore a part of the filter.
bool is_beyond_release(const JobFilter& filter);

namespace call {

struct QueryFields {
  JobFilter& filter;
  JobQuery& query;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(query.owner).number(query.above).number(query.below);
    f.numbers(filter.states, limits::kFilterStates, static_cast<std::uint64_t>(kLastJobState));
    f.text(filter.queue, limits::kQueueNameBytes).text(filter.where, limits::kSelectorBytes);
    f.text(filter.key, limits::kJobKeyBytes)
        .text(filter.tag, limits::kNameBytes)
        .text(filter.id_part, 2 * sizeof(JobId));
    f.time(filter.since).time(filter.until).number(filter.min_attempts).number(filter.max_attempts);
    bool refined = is_refined(filter, query);
    f.later(refined, false);
    if (refined) refined_fields(f);
    f.later(filter.credential, Bytes{}).later(filter.tenant, Bytes{});
    f.later(query.without_tenant, false).later(query.only_open_parents, false);
    f.later(query.only_roots, false);
  }

  template <typename Fields>
  void refined_fields(Fields& f) {
    unsigned retried = filter.retried ? 1U + unsigned{*filter.retried} : 0U;
    f.number(retried, 2).text(filter.worker, limits::kNameBytes);
    if (retried != 0) filter.retried = retried == 2;
    f.ids(query.workers, limits::kMembers + 1);
    f.texts(query.queues, limits::kSettings, limits::kQueueNameBytes).flag(query.other_queues);
  }
};

}  // namespace call
}  // namespace headrace
