// ReroutedJobs: chooses a worker for a job that other workers cannot run (see JobOutcomes).
//
// The job's record lists the workers that have tried it, and the job goes to a worker that is not
// listed. If all such workers are busy, the job leaves its lane so that the jobs behind it can
// start, unless they are in one order with it. The job returns to its place as soon as one of those
// workers has credit, or none is left. Without an untried worker, any worker gets the job.
//
// The end of a worker's pause lets the worker try those jobs again, because it may be repaired.
// The worker stays on their lists, so that a job which runs nowhere still comes to an end.
#pragma once

#include "core/job/dispatch/dispatcher.h"

namespace headrace::job {

using TriedWorkers = std::vector<std::uint64_t>;  // As in ExtendedState::tried.

bool has_tried(const TriedWorkers& tried, const Window& window);
void mark_tried(Job& job);  // Lists the worker of the job's current dispatch.

// What keeps a job from going to any worker.
struct WorkerNeeds {
  TriedWorkers tried{};
  // The number in the token of the job's last run. A worker may have been repaired since then.
  std::uint64_t refused = UINT64_MAX;

  static WorkerNeeds of(const Job& job) { return {job.extended->tried, job.answered.number}; }
  bool is_untried(const Window& window) const {
    return refused < window.repaired_at || !has_tried(tried, window);
  }
};

class ReroutedJobs final {
 public:
  ReroutedJobs(Queues& queues, Dispatcher& dispatcher) : queues_(queues), dispatcher_(dispatcher) {}

  struct Entry {
    LaneNumber lane = 0;
    Place place{};
    WorkerNeeds needs{};
  };
  using Entries = std::map<std::uint64_t, Entry>;  // By job number.

  // The workers that the job must go to. Empty if any worker will do.
  std::vector<Window*> untried(const Lane& lane, const WorkerNeeds& needs) const;
  // The window for a job that a worker has tried. Null: the job must wait for a busy worker.
  Window* choose_window(const Now& now, const Lane& lane, const Job& job, Window& best);
  // Takes the first job of the lane out of the lane, and asks the untried workers for credit.
  void add(const Job& job, Lane& lane);
  bool is_full(const Queue& queue) const;
  void return_to_lane(std::uint64_t number);  // Does nothing for a job that is not here.
  void return_all_to_lanes();
  // Returns the jobs that can start now to their lanes. Call it once a turn, before the dispatches.
  void review();
  bool is_review_due() const { return !reviews_due_.empty(); }

  bool empty() const { return by_queue_.empty(); }
  const Entry* find(std::uint64_t number) const;
  // Null if the queue has no such jobs. An emptied table stays until its review.
  const Entries* of(const Queue& queue) const;
  std::uint64_t size() const;

  void invariants() const;

 private:
  void review(QueueNumber queue);

  Queues& queues_;
  Dispatcher& dispatcher_;
  std::map<QueueNumber, Entries> by_queue_;
  std::set<QueueNumber> reviews_due_;
};

}  // namespace headrace::job
