// QueueInspector: finds out why the jobs of each queue wait at an owner.
//
// It reads only counters that the owner keeps anyway, and looks at no waiting job, lane or topic.
// Make one for each look. Called by the owner's thread, between two turns of the owner.
#pragma once

#include <set>
#include <vector>

#include "core/call/progress_report.h"
#include "core/job/owner/job_owner.h"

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
  explicit QueueInspector(JobOwner& owner) : owner_(owner) {}

  // One entry for each queue that has ready jobs, or whose jobs are handed back again and again.
  std::vector<QueueWait> waits(const Now& now);

 private:
  // The running jobs that have never been handed back.
  struct FirstRuns {
    std::uint64_t count = 0;
    bool one_is_long = false;
  };

  std::set<const Queue*> deadlocked_queues();
  FirstRuns first_runs(const Queue& queue, WallTime now);
  QueueWait wait_for_consumers(const Queue& queue);

  JobOwner& owner_;
};

}  // namespace headrace::job
