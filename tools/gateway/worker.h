// Worker: the stream of one HTTP worker, and the consumer that feeds it. Destroying a consumer
// would requeue its running jobs, so each Delivery keeps its Worker alive.
// Any thread. Use Background::share().
#pragma once

#include <functional>
#include <optional>

#include "tools/gateway/bodies.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {

class Worker final : public std::enable_shared_from_this<Worker> {
 public:
  using Handler = std::function<JobOutcome(RunningJob&, const std::shared_ptr<Worker>&)>;

  explicit Worker(const Request& request) : stream_(request) {}

  // Starts the consumer and the response. The other functions need this call to have succeeded.
  Result<void> start(Exchange& exchange, Node& leaf, const WorkBody& work, Handler handler);
  Stream& stream() { return stream_; }
  const Token& token() const { return stream_.token(); }

  // Each of these requeues the prefetched jobs, and takes no further job.
  void stop_taking_jobs();
  void ask_runs_to_stop();
  void close();  // Ends the stream. The runs go on.

 private:
  bool takes_jobs();

  Stream stream_;
  std::mutex mutex_;
  bool takes_jobs_ = true;
  std::optional<Consumer> consumer_;
};

}  // namespace headrace::gateway
