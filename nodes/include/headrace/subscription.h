// Subscription: events that you read one by one, without a callback. Get one from
// Node::subscribe(). You may use it from any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "headrace/event_queue.h"

namespace headrace {

class [[nodiscard]] Subscription {
 public:
  // `held` keeps the registration alive. Events stop arriving when it is released.
  Subscription(std::shared_ptr<EventQueue> queue, std::shared_ptr<const void> held)
      : queue_(std::move(queue)), held_(std::move(held)) {}

  // Blocks until an event arrives, and returns it. Events keep their publisher's order. Returns
  // std::nullopt after `timeout`. kClosed: the subscription has ended and its buffer is empty.
  Result<std::optional<ReceivedEvent>> next(Millis timeout = Millis{5000}) const {
    return queue_->next(timeout);
  }
  // The number of events that were lost on their way, or dropped because the buffer was full.
  std::uint64_t dropped() const { return queue_->dropped(); }
  // Ends the subscription. You can still read the buffered events.
  void close() {
    static_cast<void>(dropped());  // Keeps the count of the registration, which ends here.
    held_.reset();
    queue_->close();
  }
  // The buffer, for a reader that must not block.
  const std::shared_ptr<EventQueue>& buffer() const { return queue_; }

 private:
  std::shared_ptr<EventQueue> queue_;
  std::shared_ptr<const void> held_;
};

}  // namespace headrace
