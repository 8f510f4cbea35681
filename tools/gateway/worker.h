// Worker: the stream of one HTTP worker, and the consumers that feed it. Destroying a consumer
// would requeue its running jobs, so each Delivery keeps its Worker alive.
//
// A run that the stream has taken over belongs to another stream's consumer, but uses a slot here.
// A consumer has a fixed number of slots, so the slots of such runs get further consumers later.
// Any thread. Use Background::share().
#pragma once

#include <functional>
#include <vector>

#include "tools/gateway/bodies.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {

class Worker final : public std::enable_shared_from_this<Worker> {
 public:
  using Handler = std::function<JobOutcome(RunningJob&, const std::shared_ptr<Worker>&)>;
  // A run that the stream takes over. The run has ended when the pointer has expired.
  struct InheritedRun {
    std::string delivery;
    std::weak_ptr<const void> run;
  };

  Worker(const Request& request, Node& leaf, WorkBody work, Handler handler);

  // Starts the consumer and the response. The other functions need this call to have succeeded.
  Result<void> start(Exchange& exchange, std::vector<InheritedRun> inherited);
  Stream& stream() { return stream_; }
  const Token& token() const { return stream_.token(); }
  const std::string& name() const { return name_; }
  bool knows_soft_limits() const { return work_.knows_soft_limits; }
  std::string description() const;  // For the log.

  void renew() { heard_at_ = runtime::mono_now(); }
  // Whether the worker has promised heartbeats, and they have stopped.
  bool is_silent() const;
  // Uses the slots of the inherited runs that have ended.
  Result<void> fill_slots();

  // Each of these requeues the prefetched jobs, and takes no further job.
  void stop_taking_jobs();
  void ask_runs_to_stop();
  void close();  // Ends the stream. The runs go on.

 private:
  bool takes_jobs();
  Result<void> add_consumer();

  Stream stream_;
  Node& leaf_;  // The stream keeps the token, which owns the leaf.
  const WorkBody work_;
  const Handler handler_;
  const std::string name_;
  std::atomic<MonoTime> heard_at_{runtime::mono_now()};
  std::mutex mutex_;
  bool takes_jobs_ = true;
  std::vector<InheritedRun> inherited_;
  std::size_t consumers_slots_ = 0;
  std::vector<Consumer> consumers_;
};

}  // namespace headrace::gateway
