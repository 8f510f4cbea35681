// Prefetch: decides when the jobs that one consumer has prefetched go back to their owners.
//
// A consumer starts its jobs in the order of their arrival. Priorities, aging and the weights of
// queues are applied where jobs are dispatched. When a more urgent job appears, the less urgent
// jobs ahead of it therefore go back, and are dispatched again by those rules.
//
// A sender is one queue of one owner. Senders share a consumer by their weights, so a steady
// backlog of urgent jobs must not displace the jobs of other senders forever. Two rules apply:
// - A job displaces other senders' jobs only if its own sender had no backlog of that priority.
// - After such a displacement, one less urgent job starts before the next displacement.
//
// Owned by JobIntake, one for each consumer. One thread.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <unordered_set>

#include "core/flow/window_receiver.h"
#include "headrace/time.h"

namespace headrace::job {

struct HeldJob;

class Prefetch final {
 public:
  using Waiting = std::deque<std::shared_ptr<HeldJob>>;

  // `first`: no other job waits here. `backlog`: its sender has more jobs to send.
  void on_arrival(HeldJob& job, bool first, bool backlog);
  // A job of that priority waits at `sender`. `lacks_credit`: nothing else holds the job back.
  void on_urgent(const SenderKey& sender, std::uint8_t priority, bool lacks_credit);
  void on_start(const HeldJob& job);

  // Whether to call displaced() now. `pace` is the expected time from one start to the next.
  bool review_due(MonoTime now, Nanos pace, std::size_t waiting) const;
  // The waiting jobs that stand in the way of a more urgent one.
  std::unordered_set<const HeldJob*> displaced(MonoTime now, Nanos pace, const Waiting& waiting);

  // Call once a turn. True if the consumer has held more than its high watermark for a while.
  bool surplus_due(MonoTime now, bool above_mark);

 private:
  struct Urgent {
    std::uint8_t priority = 0;
    bool displaces_others = false;
  };
  bool is_news(const SenderKey& sender, std::uint8_t priority) const;

  std::uint8_t lowest_ = UINT8_MAX;             // No waiting job has a lower priority.
  std::map<SenderKey, std::uint8_t> backlogs_;  // The priority of each sender's backlog.
  std::map<SenderKey, Urgent> urgent_;          // Urgent jobs that wait at their senders.
  std::uint8_t owed_below_ = 0;  // A job below this priority must start before a displacement.
  bool contested_ = false;       // A job may be waiting behind a less urgent one.
  MonoTime review_at_{};         // The earliest time for the next review.
  MonoTime surplus_since_ = kNever;
};

}  // namespace headrace::job
