// WorkerStreams: the workers whose streams are open. Any thread.
#pragma once

#include "tools/gateway/deliveries.h"

namespace headrace::gateway {

class WorkerStreams final {
 public:
  WorkerStreams(Deliveries& deliveries, Background& background)
      : deliveries_(deliveries), background_(background) {}

  // Blocks until the token has a leaf.
  Result<void> open(const Request& request);
  // Call this a few times a second. It sends pings, and ends the streams that are over.
  void tick();
  // Refuses new streams, and gives the open streams no further jobs.
  void drain();
  void close();
  std::size_t size() const;

 private:
  void forget_closed();

  Deliveries& deliveries_;
  Background& background_;
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<Worker>> workers_;
  bool is_draining_ = false;
};

}  // namespace headrace::gateway
