// Events, the options for publishing them, and the registrations that receive them.
//
// See docs/guides/events.md. The rules for threads and errors in headrace/node.h apply.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "headrace/bytes.h"
#include "headrace/durable.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/ids.h"
#include "headrace/overflow.h"
#include "headrace/params.h"
#include "headrace/payload.h"
#include "headrace/published.h"
#include "headrace/registration.h"
#include "headrace/time.h"

namespace headrace {

namespace runtime {
struct RegistrationHandle;
}  // namespace runtime

// Answers one request, once, from any thread. Get one from Event::reply_later().
class Replier {
 public:
  virtual ~Replier() = default;

  // Sends the reply, best effort. If the requester's node has no room but is making progress, the
  // call blocks for up to 30 s.
  // - kClosed: the request is already answered, or the callback has returned without keep().
  // - kUnreachable, kFull: the reply was not sent, because that node is gone or has no room.
  virtual Result<void> reply(const ParamSet& params, BytesView payload) = 0;
  // Allows reply() after the callback has returned. Event::reply_later() calls this for you.
  virtual void keep() {}
};

// An event as a callback receives it. `topic`, `params`, `payload` and `headers` are valid only
// until the callback returns.
struct Event {
  std::string_view topic;
  const ParamSet& params;
  BytesView payload;  // Aligned to 8 bytes if it has 4 KiB or more.
  NodeId node;        // The publisher.
  EventId id;
  WallTime time;      // When the event was published, by the publisher's clock.
  std::uint64_t seq;  // The sequence number among the publisher's events.
  const Headers& headers;
  const std::shared_ptr<Replier>* replier = nullptr;  // Set for a request. Use reply().
  bool durable = false, local = false;                // How the event was published.
  unsigned attempt = 1;  // Above 1 if a durable registration retries it.
  const std::shared_ptr<const void>* payload_owner = nullptr;  // Internal. Use view().

  // Returns the payload in a form that you can keep. A large payload is not copied.
  PayloadView view() const {
    if (payload_owner == nullptr) return PayloadView::copy_of(payload);
    return {payload, *payload_owner};
  }

  // True if the publisher waits for a reply. If the callback throws instead of replying, the
  // publisher receives the error.
  bool is_request() const { return replier != nullptr; }
  // Answers the request, like Replier::reply(). kInvalid: the event is not a request.
  Result<void> reply(const ParamSet& answer = {}, BytesView body = {}) const {
    if (is_request()) return (*replier)->reply(answer, body);
    return fail(Code::kInvalid,
                "cannot reply: the event is not a request; check is_request() first");
  }

  // Lets you answer after the callback has returned, from any thread, until the requester's
  // timeout. If the last copy of the pointer is destroyed without a reply, the requester is
  // notified that no reply will come. Returns null if the event is not a request.
  [[nodiscard]] std::shared_ptr<Replier> reply_later() const {
    if (!is_request()) return nullptr;
    (*replier)->keep();
    return *replier;
  }
};

// A callback that returns an awaitable of Asio. Nobody would await it, so its body would never run.
template <typename F, typename... Given>
concept ReturnsAwaitable = requires(std::invoke_result_t<F&, Given...> returned) {
  typename decltype(returned)::executor_type;
  returned.await_ready();
};

// A reply to a request.
struct Reply {
  ParamSet params{};
  Bytes payload{};
  NodeId node{};        // The node that replied.
  std::string error{};  // Why the callback failed. If set, `params` and `payload` are empty.
};

// The less common options of an event. A request ignores `retain` and refuses `local` (kInvalid).
struct PublishOptions {
  Headers headers{};  // String metadata, separate from the parameters.
  // Keep the event in the publisher's memory as the last value of its topic, for registrations that
  // set OnOptions::latest. An event without parameters and payload clears the value. Beyond 16,384
  // topics or 256 MiB (limits::kRetainedTopics, kRetainedBytes), the oldest is dropped.
  bool retain = false;
  // Deliver only to this node's registrations, as if there were no other nodes. Excludes `retain`.
  bool local = false;
};

// A filter function for Node::offer_evaluator(). It receives the event and the registration's
// NamedEvaluator::params, and returns true to accept the event. See docs/reference/selectors.md.
using EvaluatorCode = std::function<bool(const Event&, const ParamSet&)>;

// Refers to a filter function that a program offers with Node::offer_evaluator().
struct NamedEvaluator {
  std::string name{};  // Empty: no filter function.
  ParamSet params{};   // Passed to the filter function.
};

// The options of Node::on() and Node::subscribe(). An event passes the registration's filter if
// `where` selects it, `every` has elapsed and `evaluate` returns true. An unset option passes all.
struct OnOptions {
  bool sink = false;  // Also receive the events that a more specific registration claims.
  // A selector (filter expression) over parameters and fields (docs/reference/selectors.md), for
  // example "celsius > 40 AND room = 'attic'". Publishers evaluate it too, so rejected events do
  // not cross the network.
  std::string where{};
  Millis every{0};  // Minimum time between two events that pass. Events in between do not pass.
  // A filter function. It is checked last, and runs on the same thread as the callback.
  std::function<bool(const Event&)> evaluate{};
  // False inverts the filter: the callback runs for the events that do not pass.
  bool phase = true;
  // End the registration after this many events, whether they pass or not. Unset: no limit.
  // In a daemon's registrations, `count` counts successful actions instead.
  std::optional<std::uint64_t> count{};
  // The name of a consumer group. Each event goes to only one of the group's registrations in the
  // cluster, on the least loaded node. Works with `where` and `sink`, but not with `every`,
  // `count`, `latest` or `evaluate`.
  std::string group{};
  // Begin with the retained event of each matching topic, once from each publisher that has one.
  bool latest = false;
  // Which events to drop when the buffer is full. Node::registrations() counts the dropped events.
  Overflow overflow = Overflow::kDropNewest;
  // The most events that may wait for the callback. The buffer is also limited to 8 MiB.
  std::optional<std::uint64_t> queue{};
  // Makes the registration durable under this name, which belongs to this node. Durable events are
  // kept for it even while it has no callback or the node is offline, until Outbox::remove(). If
  // the callback throws, it receives the event again. Works only with `sink`, `where`, `phase`,
  // `every` and `count`. See docs/guides/durable-events.md.
  // Registering blocks for up to 30 s, until the registration is on disk. kNoStore: the node has no
  // data directory. kInUse: the name already has a callback.
  std::string durable{};
  DurableOptions durability{};  // Retries and retention. Requires `durable`.
  // A named filter function, instead of `evaluate`. Publishers that offer the function run it, so
  // rejected events do not cross the network. For all other events, this node must offer it. Cannot
  // be combined with `every`, `count`, `group` or `durable`.
  NamedEvaluator evaluator{};
  // Lets the reader of a node's Subscription answer requests, through ReceivedEvent::replier. A
  // callback can always answer.
  bool requests = false;
  // Lets a node's Subscription leave a large payload in ReceivedEvent::view, instead of copying it
  // into ReceivedEvent::payload. Read each event's payload with ReceivedEvent::bytes().
  bool zero_copy = false;
  // The options come from a stored definition, which must keep loading. `where` may then have a
  // comparison that can never be true, which otherwise fails with kInvalid.
  bool is_stored = false;
};

// The handle of an event callback, from Node::on() or Node::subscribe().
class [[nodiscard]] Registration {
 public:
  explicit Registration(std::shared_ptr<runtime::RegistrationHandle> handle);
  ~Registration();  // Calls unregister(), unless keep() was called.
  Registration(Registration&&) noexcept;
  Registration& operator=(Registration&&) noexcept;
  std::uint64_t id() const;  // Matches RegistrationInfo::id.
  void keep();               // Leaves the callback registered until the node closes.

  // Removes the callback, and returns true the first time. No callback starts afterwards. Blocks
  // until a running callback has returned, unless that would deadlock: inside that callback, or
  // inside a callback that it waits for. A durable registration goes on storing events.
  bool unregister();

 private:
  std::shared_ptr<runtime::RegistrationHandle> handle_;
};

}  // namespace headrace
