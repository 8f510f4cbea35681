// EventAccess: the events of a Node for a program with an event loop, such as Python's asyncio.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "headrace/node.h"
#include "nodes/events/waiting_publish.h"

namespace headrace::runtime {

struct EventAccess {
  // Who reads the buffer of a subscription.
  enum class Reader : std::uint8_t {
    kThread,   // Node::subscribe() without a callback.
    kLoop,     // The same, but with the backpressure of a callback.
    kHandler,  // As kLoop. The reader also finishes each ReceivedEvent::handling.
  };

  // Returns a second handle, which stays valid after `node` has gone and never closes the node.
  static std::shared_ptr<Node> share(const Node& node);

  // With `claims`, the subscription claims its events as Node::on() does. Only kHandler may be
  // durable, and then the call blocks until the registration is on disk.
  static Result<Subscription> subscribe(Node& node, std::string topic, OnOptions options,
                                        Reader reader, bool claims = false);

  // Like Node::publish(), but never blocks. If the event has to wait for room, the call sets
  // `waiting`, which then gives the result. If there is a `loan`, `payload` must be its bytes.
  static Result<Published> publish(Node& node, std::string_view topic, const ParamSet& params,
                                   BytesView payload, Millis timeout, const PublishOptions& options,
                                   std::shared_ptr<WaitingPublish>& waiting,
                                   const Loan* loan = nullptr);
  // Drops the event for the destinations that still have no room.
  static void withdraw(Node& node, const WaitingPublish& waiting);

  // Unlike target_of(), this function changes no reference count.
  static Runtime& runtime_of(Node& node) { return *node.runtime_; }
};

}  // namespace headrace::runtime
