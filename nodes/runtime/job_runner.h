// JobRunner: connects the consumer side of the Peer with the handlers that run on worker threads.
//
// It carries out the Peer's actions about jobs, and reports the handlers' progress to the Peer.
// While the store is being reopened, there is no Peer, and these reports are dropped.
//
// Owned by the Loop and called by its thread.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "nodes/handlers/runs.h"
#include "nodes/handlers/start_check.h"
#include "nodes/runtime/calls.h"

namespace headrace::runtime {

class JobRunner final {
 public:
  // `now` and `peer` are the loop's current time and Peer. The references must outlive this object.
  JobRunner(const NodeId& self, const Now& now, const std::unique_ptr<Peer>& peer, Calls& calls)
      : self_(self), now_(now), peer_(peer), calls_(calls) {}

  Runs& runs() { return runs_; }
  Pauses& pauses() { return *pauses_; }

  // --- For the tasks that other threads post.
  void add_consumer(std::shared_ptr<const ConsumerEntry> consumer) {
    runs_.add(now_, peer_.get(), std::move(consumer));
  }
  void stop_consumer(std::uint64_t key) { runs_.stop(now_, peer_.get(), key); }
  // Stops all consumers, including those that are added later.
  void stop_consuming() { runs_.stop_consuming(now_, peer_.get()); }
  void job_waits(std::uint64_t era, job::RunId run, bool waiting);
  void job_awaits(std::uint64_t era, job::RunId run, const JobId& awaited);
  void job_has_notes(std::uint64_t era, job::RunId run);
  // Whether no handler runs, and the owners have acknowledged all outcomes.
  bool is_idle() const { return !peer_ || (runs_.idle() && peer_->idle()); }

  // Each of these returns true if the loop must run another turn without waiting.
  bool act(StartJob& action);
  bool act(StopJob& action);
  bool act(WithdrawJobs& action);
  bool act(JobNoted& action);
  bool act(WaitRefused& action);
  // Once the Peer reports an overrun, stops consuming, and kills the process when the Peer says so.
  bool follow_overrun();

 private:
  const NodeId self_;
  const Now& now_;
  const std::unique_ptr<Peer>& peer_;
  Calls& calls_;
  Runs runs_;
  const std::shared_ptr<Pauses> pauses_ = std::make_shared<Pauses>();
  bool overrun_begun_ = false;
};

}  // namespace headrace::runtime
