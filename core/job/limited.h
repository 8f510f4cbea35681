// The one rule for whether a job is under an order or a limit.
//
// Such a job occupies a place (concurrency slot) that no other job may use while it runs, on any
// node. So its handler is asked to stop after 0.8 leases without an answer from the owner, and the
// place is not reused for 1.1 leases. Any other job keeps running while its owner is unreachable.
#pragma once

#include "core/base/timers/leases.h"
#include "core/job/queues/lane.h"

namespace headrace::job {

// `per_key` counts only jobs that have a key, so it needs no case of its own.
inline bool is_limited(const QueueSpec& queue, bool has_key) {
  return has_key || queue.shape.type == QueueType::kOrdered ||
         queue.shape.type == QueueType::kKeyed || queue.concurrency != kNoLimit;
}

inline bool is_limited(const Lane& lane) {
  return is_limited(lane.queue->spec, !lane.key().empty());
}

// Whether any job that this owner has in the queue may be under an order or a limit.
inline bool is_limited(const Queue& queue) { return is_limited(queue.spec, queue.grouped > 0); }

struct RunningJob {
  std::uint64_t number = 0;
  JobId id{};
  bool limited = false;
  bool grouped = false;
  std::string group{};
  bool lends = false;  // Its handler waits for a job that this owner does not have.
  // Not 0 if the job holds a unique key without a window, which cannot move without the job.
  std::uint32_t key_hash = 0;
};

using timers::place_is_kept_for;

}  // namespace headrace::job
