// QueueInspector: finds out why the jobs of each queue wait at an owner.
//
// It reads only counters that the owner keeps anyway, and looks at no waiting job, lane or topic.
// JobOwner::inspector() makes one for each use, between two turns of the owner.
#pragma once

#include <set>
#include <vector>

#include "core/call/progress_report.h"
#include "core/job/owner/workers/reachability_monitor.h"

namespace headrace::job {

struct QueueWait {
  const Queue* queue = nullptr;
  // For a halted queue this is kStranded, and the caller knows whether the halt has a good reason.
  call::WaitingWork::Cause cause{};
  std::string detail{};
  // For kBusyWorkers: some of the consumers that would take a job if they had room.
  std::vector<WindowKey> consumers{};
  std::uint64_t running = 0;  // Without the jobs that are handed back again and again.
};

class QueueInspector final {
 public:
  QueueInspector(Queues& queues, const Dispatcher& dispatcher, ActiveJobs& active,
                 const ReroutedJobs& rerouted, const ReachabilityMonitor& reachability)
      : queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        rerouted_(rerouted),
        reachability_(reachability) {}

  // One entry for each queue that has ready jobs, or whose jobs are handed back again and again.
  std::vector<QueueWait> waits(const Now& now);

 private:
  // The running jobs that have never been handed back.
  struct FirstRuns {
    std::uint64_t count = 0;
    bool one_is_long = false;
  };

  std::set<const Queue*> deadlocked_queues();
  bool lacks_worker_for_parent(const Queue& queue);
  FirstRuns first_runs(const Queue& queue, WallTime now);
  QueueWait wait_for_consumers(const Queue& queue);

  Queues& queues_;
  const Dispatcher& dispatcher_;
  ActiveJobs& active_;
  const ReroutedJobs& rerouted_;
  const ReachabilityMonitor& reachability_;
  const Waits& waits_ = active_.waits();
};

}  // namespace headrace::job
