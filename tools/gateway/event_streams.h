// EventStreams: the subscriptions of HTTP clients. One thread turns the events of all subscriptions
// into server-sent events, and never waits for a reader. Any thread may call the functions.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "nodes/client/callback_thread.h"
#include "tools/gateway/request.h"

namespace headrace::gateway {

class EventStreams final {
 public:
  ~EventStreams() { thread_->finish(kNever); }

  // Blocks until the node has made the subscription.
  Result<void> open(const Request& request);
  // Call this a few times a second. It sends pings and gaps, and ends the streams that are over.
  void tick();
  // Ends all streams, and each new stream at once.
  void close();

  std::size_t size() const;
  std::uint64_t dropped() const { return dropped_; }

 private:
  struct Reader;
  std::function<void()> waker_of(const std::shared_ptr<Reader>& reader);
  void forward_soon(const std::shared_ptr<Reader>& reader);
  void forward(const std::shared_ptr<Reader>& reader);

  const std::shared_ptr<client::CallbackThread> thread_ =
      std::make_shared<client::CallbackThread>();
  std::atomic<std::uint64_t> dropped_{0};
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<Reader>> readers_;
  bool is_closed_ = false;
};

}  // namespace headrace::gateway
