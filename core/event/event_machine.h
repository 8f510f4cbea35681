// EventMachine: all best-effort events of one node: what it publishes, what its registrations are
// offered, its requests and their answers, and what it keeps as the last of a topic. It puts
// EventSender, EventIntake and OpenRequests together.
//
// Neither lock nor clock nor thread: the event plane of a node locks around it, and the simulator runs
// many in one thread.
//
// To publish: offer(); what that did not serve at once goes on with place(), for which alone the time
// is needed. All that comes of inputs leaves as one Output: take_output(), after any of them. In each
// turn of whoever sends: collect(); tick() at next_timer(). Events themselves stay in their bounded
// queues until somebody has room: a socket asks for next_frame(), a worker for next_batch().
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/metric_list.h"
#include "core/call/event_row.h"
#include "core/event/event_intake.h"
#include "core/event/event_router.h"
#include "core/event/event_sender.h"
#include "core/event/open_requests.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/published.h"
#include "headrace/time.h"
#include "headrace/topic.h"

namespace headrace {

class EventMachine final {
 public:
  using Self = EventSender::Self;
  using Offered = EventSender::Offered;
  // Of a payload that goes in pieces or through shared memory. Null: it is made where it is needed.
  using Copy = PayloadCopy;

  // A publisher that does not stand and wait. `published` is right when it is over.
  struct Waiting {
    std::shared_ptr<EventParcel> parcel;
    MonoTime deadline{};
    Result<Published> published{};
    std::function<void(Result<Published>)> done{};  // may be empty
  };
  // What is to be done by others, and without a lock.
  struct Output {
    std::vector<RegistrationId> runnable;      // have a next_batch(), and no worker yet
    std::vector<RegistrationId> ended;         // their count has run out, and their callbacks too
    std::vector<OpenRequests::Over> requests;  // that are over
    // Only after collect() and tick(), so for whoever sends:
    std::vector<Waiting> publishes;                  // that are over
    std::optional<Bytes> advert;                     // of this node's registrations, if it changed
    std::vector<std::pair<NodeId, Bytes>> control;   // messages for the control lane
    std::vector<std::shared_ptr<EventParcel>> sent;  // large: to be freed
  };

  // `watch`: see EventIntake. Asked for no registration before add() has told its id.
  EventMachine(const Self& self, EventIntake::Watch watch);
  // Under another incarnation, knowing no member. What was under way is dropped; registrations, and
  // what waits for their callbacks, stay.
  void restart(Incarnation life);
  // Ends all requests so, and with the next collect() or tick() the publishes that wait.
  void close(const Error& why);
  // `memory` must outlive its use. Null: all payloads travel in frames.
  void use_shared_memory(SharedMemory* memory) {
    sender_.use_shared_memory(memory);
    intake_.use_shared_memory(memory);
  }
  bool shares_topic(std::string_view topic) { return sender_.shares_topic(topic); }
  bool shares_with(const NodeId& node) { return sender_.shares_with(node); }

  // --- Events of this node
  // Numbers the event, whose time, topic, parameters, payload and extras are given, and sends it to
  // all nodes that have room. The answer stands until the next offer. kInvalid, kForbidden: `$sys`.
  // `timeout` as in place().
  Result<const Offered*> offer(wire::EventMessage& event, Millis timeout, Scope scope = {},
                               const Copy* payload = nullptr) {
    return is_system_topic(event.topic) ? forbidden()
                                        : sender_.offer(event, timeout, scope, payload);
  }
  std::shared_ptr<const Route> selective_route(std::string_view topic, Scope scope) {
    return sender_.selective_route(topic, scope);
  }
  // Keeps the event that was offered last as the last one of its topic.
  void retain(const wire::EventMessage& event, Copy payload) {
    sender_.retain(event, std::move(payload));
  }
  Published published(const wire::EventMessage& event, const Offered& offered) const {
    return {EventId::from_halves(id_base_, event.seq), offered.destinations, 0};
  }
  // For the destinations that offer() did not serve: this node, and those without room. The parcel
  // says for how many the event is `waiting`, and how many have `dropped` it. `timeout`: how long its
  // publisher waits; 0, or kForever, is possible.
  std::shared_ptr<EventParcel> place(wire::EventMessage event, const Offered& offered,
                                     const Copy& payload, Millis timeout, MonoTime now);
  // It waits no longer.
  void cancel(EventParcel& parcel, MonoTime now);
  void wait(Waiting waiting) { waiting_.push_back(std::move(waiting)); }
  // Makes has_work() true, so that a sleeping sender learns of a new deadline.
  void wake_sender() { resume_due_ = true; }
  // Headrace's own, for this node's registrations alone. What finds no room in time is dropped.
  void publish_system(std::string_view topic, BytesView params, const Now& now);
  // See EventPort::on_stored(). Waits for nobody.
  void on_stored(const EventRow& row, std::optional<unsigned> depth, MonoTime now);
  bool hears_jobs() const { return of_jobs_ > 0; }
  // Nodes that an event there would go to; 0 for what is no topic.
  std::size_t match_count(std::string_view topic) const {
    return sender_.router().match_count(topic);
  }

  // --- Requests
  // As offer() and place(), for an event whose extras name the request; `request` says `all`,
  // `deadline` and `done`, and is left alone if there is an error. kFull, kNotFound.
  Result<void> ask(std::uint64_t number, wire::EventMessage event, const Copy& payload,
                   OpenRequests::Request& request, MonoTime now);
  void forget_request(std::uint64_t number) { requests_.forget(number); }
  // One more answer of a callback that was asked, offered to who asked as if by offer(); null if that
  // is this node, which has it. kUnreachable.
  Result<const Offered*> answer(Asked& asked, bool failed, wire::EventMessage& event,
                                const Copy* payload = nullptr);

  // --- Registrations of this node
  Result<RegistrationId> add(LocalRegistration registration, MonoTime now);
  void remove(RegistrationId id);
  // What its callbacks are to be run for: but for requests that nobody waits for any more. Until it gives
  // nothing: then the registration may become runnable again.
  std::optional<EventBatch> next_batch(RegistrationId id, MonoTime now);
  void finish(RegistrationId id, EventBatch batch);
  void put_back(RegistrationId id, EventBatch batch) { intake_.put_back(id, std::move(batch)); }
  bool idle() const { return local_.empty() && intake_.idle(); }
  // What was held back can go on, with the next collect().
  bool resumes() const { return resume_due_; }

  // --- Other nodes
  // Also says so if the advert can't be read; then the old one stands.
  Result<void> set_member(const NodeId& node, Incarnation life, BytesView advert, MonoTime now);
  void remove_member(const NodeId& node, MonoTime now);
  // Sends the node nothing more. Its pool stays open, and requests to it stay open, until
  // kLastFramesWithin after the latest call.
  void remove_leaving_member(const NodeId& node, MonoTime now);
  static constexpr Millis kLastFramesWithin{500};
  void forget_member(const NodeId& node, MonoTime now);
  // `now.wall`: by the sender's clock, as far as that is known.
  void receive(const NodeId& from, Incarnation life, BytesView message,
               const std::shared_ptr<const void>& frame, const Now& now);
  // Takes in no more of their events, so that callbacks come to an end.
  void refuse_events() { intake_.refuse(); }

  // --- What follows
  bool has_output() const {  // false spares reading the clock
    return collected_ || intake_.has_spent() || intake_.has_requests() || requests_.has_over() ||
           intake_.has_runnable();
  }
  Output take_output(MonoTime now);
  // Grows with each event that no longer waits, and with what is known of registrations.
  std::uint64_t changes() const {
    return sender_.settled() + local_settled_ + sender_.router().changes();
  }

  // --- Sending
  bool has_work() const {  // for the two below
    return sender_.has_frames() || sender_.has_control() || intake_.has_control() || resume_due_ ||
           advert_due_ || sender_.slow().due() || intake_.has_slow();
  }
  void collect(const Now& now);
  std::optional<EventFrameOut> next_frame(MonoTime now) { return sender_.take(now); }
  void put_back(EventFrameOut frame, MonoTime now) { sender_.put_back(std::move(frame), now); }
  void on_room(const NodeId& node) { sender_.on_room(node); }
  bool all_arrived(MonoTime now) { return sender_.all_arrived(now); }  // see there
  void add_spare(std::vector<Bytes> buffers) { sender_.add_spare(std::move(buffers)); }
  void tick(MonoTime now);
  MonoTime next_timer() const;

  const EventSender& sender() const { return sender_; }
  EventIntake& intake() { return intake_; }
  const EventIntake& intake() const { return intake_; }
  const OpenRequests& requests() const { return requests_; }
  std::uint64_t dropped() const { return sender_.dropped() + local_dropped_; }  // copies
  void metrics(MetricList& out) const;
  void begin_activity_period() {
    sender_.topics().begin_period();
    intake_.topics().begin_period();
  }

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Local {
    std::shared_ptr<EventParcel> parcel;
    EventOrigin origin;
  };

  static Result<const Offered*> forbidden();
  void place_local(const std::shared_ptr<EventParcel>& parcel, MonoTime now);
  void resume_local(MonoTime now);
  void drop_local(EventParcel& parcel);
  void place_latest(const Interest& interest, MonoTime now);
  void apply(const LocalRegistrations::Changed& changed);
  void see_to_requests(MonoTime now);
  void settle(MonoTime now);
  void end_waits(MonoTime now);
  void cancel_removal(const NodeId& node);
  void tell_slow(const Now& now);

  Self self_;
  std::uint64_t id_base_;  // of the ids of this node's events
  EventSender sender_;
  std::size_t of_jobs_ = 0;  // interests that may hear of `$sys.job`
  EventRouter system_;       // of this node's registrations in `$sys`
  std::uint64_t system_seq_ = 0;
  EventIntake intake_;
  OpenRequests requests_;
  Bytes answer_extras_;
  std::deque<Local> local_;     // events that its own registrations have no room for
  MonoTime local_at_ = kNever;  // when to try again
  std::vector<Waiting> waiting_;
  std::vector<std::pair<NodeId, MonoTime>> leaving_;  // When each is removed, the earliest first.
  std::optional<Error> closed_;
  Output output_;
  bool collected_ = false;  // something may stand there
  RegistrationId last_id_ = 0;
  bool advert_due_ = false;
  bool resume_due_ = false;
  std::uint64_t local_dropped_ = 0;
  std::uint64_t local_settled_ = 0;  // see EventSender::settled()
};

}  // namespace headrace
