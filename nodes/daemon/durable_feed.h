// DurableFeed: attaches to a durable registration, and passes on the events of its inbox one at a
// time. The next event follows when the receiver has finished ReceivedEvent::handling. An event
// whose `handling` is released unfinished is delivered again.
//
// The destructor only detaches, and never waits. The registration goes on storing events.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "headrace/node.h"

namespace headrace::daemon {

class DurableFeed final {
 public:
  // Blocks until the registration is on disk. `claims` chooses between Node::on() and
  // Node::subscribe(). kInUse: the name has another receiver.
  static Result<std::shared_ptr<DurableFeed>> open(Node& node, std::string topic, OnOptions options,
                                                   bool claims);
  explicit DurableFeed(Subscription events) : events_(std::move(events)) {}
  ~DurableFeed();
  DurableFeed(const DurableFeed&) = delete;
  DurableFeed& operator=(const DurableFeed&) = delete;

  // Use one of these two. `receive` is called on any thread, and must not block.
  void pass_to(std::function<void(ReceivedEvent)> receive);
  Result<std::optional<ReceivedEvent>> next(Millis timeout) const { return events_.next(timeout); }

 private:
  Subscription events_;
};

}  // namespace headrace::daemon
