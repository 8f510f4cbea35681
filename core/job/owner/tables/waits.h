// Waits: the runs whose handlers wait for another job, and which run each of them depends on.
//
// A run is named by the number of its job. A run waits for one job at a time, so of a chain of runs
// that wait for each other only the last one works. That is why the whole chain needs only one
// place under a limit. Nothing is stored, because consumers repeat their reports while they wait.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "core/job_store/record.h"

namespace headrace::job {

struct Queue;

class Waits final {
 public:
  struct Wait {
    JobId awaited{};
    bool looking = false;  // The awaited job is being read.
    bool absent = false;   // This owner did not have that job at the last search.
    // The queue of the awaited job at that search, unless the job waited for a time or in an order.
    const Queue* awaited_queue = nullptr;
    // The run that it depends on: that of the awaited job, or of a job ahead of it in its order.
    std::uint64_t runner = 0;
    bool lends_in_queue = false;  // The runner does not count for the queue's `concurrency`.
    bool lends_at_node = false;   // The runner does not count for the queue's `parallel`.
  };

  bool empty() const { return waiters_.empty() && !changed_; }
  const std::map<std::uint64_t, Wait>& all() const { return waits_; }
  Wait* find(std::uint64_t run);
  Wait& begin(std::uint64_t run, const JobId& awaited);  // Or returns the run's present wait.
  void end(std::uint64_t run);

  // The runs that wait or have waited. A run that has waited once is likely to wait again.
  const std::set<std::uint64_t>& waiters() const { return waiters_; }
  void forget(std::uint64_t run);  // Its dispatch ends.
  void set_absent(std::uint64_t run, bool absent);
  // Whether a wait has been reported or has changed since the last call.
  bool take_changed() { return std::exchange(changed_, false); }
  // Whether `run` waits, directly or through other runs, for a job of this owner that does not run.
  bool is_stalled(std::uint64_t run) const;

  void set_runner(std::uint64_t run, std::uint64_t runner);  // 0 means none.
  std::vector<std::uint64_t> waiting_for(std::uint64_t runner) const;
  // `run`, followed by all runs that wait for it, directly or through others.
  std::vector<std::uint64_t> chain_above(std::uint64_t run) const;

  // Queued jobs that are to start in the place of a waiting run, by that run.
  const std::map<std::uint64_t, JobPtr>& borrowers() const { return borrowers_; }
  void set_borrower(std::uint64_t run, JobPtr job);  // Null means none.
  // The copies of that job among the borrowers are outdated.
  void on_changed(std::uint64_t job);

  // Runs whose awaited job is to be searched for without waiting for their next report.
  std::set<std::uint64_t> take_due() { return std::exchange(due_, {}); }
  void set_due(std::uint64_t run) { due_.insert(run); }

  // Whether lending is worth another try, because there is a new borrower, credit or place.
  void set_lending_due(bool due = true) { lending_due_ = due; }
  bool take_lending_due() { return std::exchange(lending_due_, false); }

  void invariants() const;  // see core/base/invariant.h

 private:
  using Pairs = std::set<std::pair<std::uint64_t, std::uint64_t>>;  // (job, run that waits)
  static std::vector<std::uint64_t> runs_at(const Pairs& pairs, std::uint64_t job);

  std::map<std::uint64_t, Wait> waits_;
  std::map<std::uint64_t, JobPtr> borrowers_;
  Pairs by_runner_, by_borrower_;
  std::set<std::uint64_t> due_, waiters_;
  bool changed_ = false, lending_due_ = false;
};

}  // namespace headrace::job
