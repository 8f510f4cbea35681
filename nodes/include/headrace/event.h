// Events, as a callback gets them and a program publishes them, and the registrations that want them.
//
// Threads and failures as in headrace/node.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/durable.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/ids.h"
#include "headrace/overflow.h"
#include "headrace/params.h"
#include "headrace/published.h"
#include "headrace/registration.h"
#include "headrace/time.h"

namespace headrace {

namespace runtime {
struct RegistrationHandle;
}  // namespace runtime

// Answers one request, once, while its callback runs, or later if it is kept.
class Replier {
 public:
  virtual ~Replier() = default;
  // Best effort; waits for room at a node that asked and is moving. kClosed: answered already, or
  // the callback has ended. kUnreachable, kFull: the answer did not go there.
  virtual Result<void> reply(const ParamSet& params, BytesView payload) = 0;
  // The answer may come when the callback has ended, too. See Event::reply_later().
  virtual void keep() {}
};

struct Event {
  std::string_view topic;  // views end with the callback
  const ParamSet& params;
  BytesView payload;
  NodeId node;  // the publisher
  EventId id;
  WallTime time;      // the publisher's clock
  std::uint64_t seq;  // counts the publisher's events
  const Headers& headers;
  const std::shared_ptr<Replier>* replier = nullptr;  // of a request
  bool durable = false, local = false;                // it was published so
  unsigned attempt = 1;                               // at a durable registration

  // Somebody waits for reply(). A callback that throws instead answers with its error.
  bool is_request() const { return replier != nullptr; }
  Result<void> reply(const ParamSet& answer = {}, BytesView body = {}) const {
    if (is_request()) return (*replier)->reply(answer, body);
    return fail(Code::kInvalid, "nobody waits for an answer: the event is no request");
  }
  // For an answer that takes longer than the callback should: its reply() may be called by any thread,
  // as long as whoever asks has the patience. If the last copy ends without, he is told that nobody
  // answers. Null if the event is no request.
  [[nodiscard]] std::shared_ptr<Replier> reply_later() const {
    if (!is_request()) return nullptr;
    (*replier)->keep();
    return *replier;
  }
};

// An answer to a request.
struct Reply {
  ParamSet params{};
  Bytes payload{};
  NodeId node{};        // whose
  std::string error{};  // why its callback failed to answer; then there is no more of it
};

// What few events have.
struct PublishOptions {
  Headers headers{};  // beside the parameters, text to text
  // Keeps the event in memory as the last one of its topic, for registrations that ask for the
  // `latest`. One with neither parameters nor payload takes that away. At most
  // limits::kRetainedTopics and kRetainedBytes: what was published longest ago goes first.
  bool retain = false;
  bool local = false;  // for the registrations of this program alone, as if there were no others
};

// What a program offers by Node::offer_evaluator(): its answer for an event, and for the parameters with which a
// registration has named it. docs/reference/selectors.md.
using EvaluatorCode = std::function<bool(const Event&, const ParamSet&)>;

struct NamedEvaluator {
  std::string name{};  // empty: none
  ParamSet params{};
};

// A registration is offered the events of its topic; its evaluator says yes or no to each: `where`
// selects it, `every` has passed, and `evaluate` agrees. Left out, each says yes.
struct OnOptions {
  bool sink = false;  // offered the event even if a more specific topic was delivered
  // A condition over parameters and fields, as "celsius > 40 AND room = 'attic'": see
  // docs/reference/selectors.md. Publishers evaluate it too, so what it does not select crosses no network.
  std::string where{};
  Millis every{0};  // at least so long between two events that get a yes; what comes between, a no
  std::function<bool(const Event&)> evaluate{};  // runs where the callback does, asked last
  bool phase = true;                             // the answer on which the callback runs
  std::optional<std::uint64_t> count{};  // evaluations, then the registration ends; unset: no limit
  // Of all registrations in the cluster with this name, one gets each event: the one whose node has
  // the least to do. Takes `where` and `sink` beside it.
  std::string group{};
  // Gets first, once, the last event of each topic from each publisher that retains it.
  bool latest = false;
  // What is lost when events come faster than the callbacks end; counted in Node::registrations().
  Overflow overflow = Overflow::kDropNewest;
  // Events that may wait for the callback; unset: 8 MiB of them.
  std::optional<std::uint64_t> queue{};
  // A name, of this node, which has a store: durable events are kept for it, also while it has no callback or the node is
  // away, until Outbox::remove(). A callback that throws gets its event again. Takes `sink`, `where`, `phase`, `every`
  // and `count` beside it.
  std::string durable{};
  DurableOptions durability{};
  // In place of `evaluate`. Publishers that offer it evaluate there, so that what it refuses crosses no network; for
  // other events this program must offer it. Takes no `every`, `count`, `group` or `durable` beside it.
  NamedEvaluator evaluator{};
};

class [[nodiscard]] Registration {
 public:
  explicit Registration(std::shared_ptr<runtime::RegistrationHandle> handle);
  ~Registration();  // unregisters, unless kept
  Registration(Registration&&) noexcept;
  Registration& operator=(Registration&&) noexcept;
  std::uint64_t id() const;
  void keep();  // let it stand until the node closes
  // True once; none of its callbacks starts afterwards; waits for one that runs, unless called
  // inside it, or in a callback whose end it waits for itself.
  bool unregister();

 private:
  std::shared_ptr<runtime::RegistrationHandle> handle_;
};

}  // namespace headrace
