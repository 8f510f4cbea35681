// The parts of a search at one owner that JobFilter lacks.
#pragma once

#include <algorithm>
#include <utility>

#include "core/rows/hosts.h"
#include "headrace/job.h"

namespace headrace {

struct JobQuery {
  enum class Detail : std::uint8_t {
    kAll,
    kBrief,  // Without results, errors, parameters, progress, checkpoint and log.
    kCount,  // Only counts the jobs, without a limit.
  } detail = Detail::kAll;
  NodeId owner{};  // Zero means the receiving node's store, or else that node's owner.
  std::uint64_t above = 0, below = UINT64_MAX;  // Bounds for the job numbers.
  std::vector<NodeId> workers{};                // The members that JobFilter::worker names.
  // Unless `queues` is empty, a job must be in one of them, or with `other_queues` in none of them.
  std::vector<std::string> queues{};
  bool other_queues = false;
  bool without_tenant = false;  // Leaves out the jobs that have a JobInfo::tenant.
  // Only finished parents that still have unfinished parts.
  bool only_open_parents = false;
  // Only the roots of workflows, without error handlers.
  bool only_roots = false;

  bool takes_queue(std::string_view queue) const {
    return queues.empty() || (std::ranges::find(queues, queue) == queues.end()) == other_queues;
  }
};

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

}  // namespace headrace
