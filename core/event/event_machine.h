// EventMachine: the state machine for all best-effort events of one node: publishing, delivery to
// registrations, requests with their replies, and retained events. It composes EventSender,
// EventIntake and OpenRequests. It has no lock, clock or thread. A node's event plane locks around
// it, and the simulator runs many in one thread.
//
// To publish, call offer(). If some destinations could not be served at once, continue with
// place(), which alone needs the time. After any input, take_output() returns all effects. The
// sending thread calls collect() in each turn, and tick() at next_timer(). Events stay in their
// bounded queues until a socket calls next_frame() or a worker calls next_batch().
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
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
#include "core/event/member_recap.h"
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
  // The copy of a payload for pieces or shared memory. If null, the copy is made on demand.
  using Copy = PayloadCopy;

  // An asynchronous publish. `published` is valid once the publish has finished.
  struct Waiting {
    std::shared_ptr<EventParcel> parcel;
    MonoTime deadline{};
    Result<Published> published{};
    std::function<void(Result<Published>)> done{};  // may be empty
  };
  // The effects that the caller carries out, without holding the lock.
  struct Output {
    std::vector<RegistrationId> runnable;      // These have a next_batch(), and no worker yet.
    std::vector<RegistrationId> ended;         // Their count ran out, and their callbacks finished.
    std::vector<OpenRequests::Over> requests;  // Finished requests.
    // Only collect() and tick() fill the remaining fields, which are for the sending thread.
    std::vector<Waiting> publishes;                  // Finished publishes.
    std::optional<Bytes> advert;                     // This node's registrations, if they changed.
    std::vector<std::pair<NodeId, Bytes>> control;   // messages for the control lane
    std::vector<std::shared_ptr<EventParcel>> sent;  // Large events, for the caller to free.
    // The new drops and misses of the registrations with LocalRegistration::reports_losses.
    std::map<RegistrationId, std::uint64_t> losses;
  };

  // See EventIntake for `watch`. It is not called for a registration until add() returns the ID.
  EventMachine(const Self& self, EventIntake::Watch watch);
  // Continues under a new incarnation, with no known members. Drops the events in flight, but keeps
  // the registrations and their queued events.
  void restart(Incarnation life);
  // Fails all requests with `why`. The next collect() or tick() fails the waiting publishes too.
  void close(const Error& why);
  // `memory` must outlive its use. Null: all payloads travel in frames.
  void use_shared_memory(SharedMemory* memory) {
    sender_.use_shared_memory(memory);
    intake_.use_shared_memory(memory);
  }
  bool shares_topic(std::string_view topic) { return sender_.shares_topic(topic); }
  bool shares_with(const NodeId& node) { return sender_.shares_with(node); }

  // --- Events of this node
  // Numbers the event and sends it to all nodes that have room. The caller sets the time, topic,
  // parameters, payload and extras. The result is valid until the next offer. See place() for
  // `timeout`. Returns kInvalid, or kForbidden for a topic under `$sys`.
  Result<const Offered*> offer(wire::EventMessage& event, Millis timeout, Scope scope = {},
                               const Copy* payload = nullptr) {
    return is_system_topic(event.topic) ? forbidden()
                                        : sender_.offer(event, timeout, scope, payload);
  }
  std::shared_ptr<const Route> selective_route(std::string_view topic, Scope scope) {
    return sender_.selective_route(topic, scope);
  }
  // Retains the most recently offered event as the last value of its topic. Shares explains
  // `holder`.
  void retain(const wire::EventMessage& event, Copy payload, std::string_view holder = {}) {
    sender_.retain(event, std::move(payload), holder);
  }
  Published published(const wire::EventMessage& event, const Offered& offered) const {
    return {EventId::from_halves(id_base_, event.seq), offered.destinations, 0};
  }
  // Serves the destinations that offer() left: this node, and the nodes without room. The result
  // counts the destinations for which the event is `waiting` or was `dropped`. `timeout` is how
  // long the publisher waits, and may be 0 or kForever.
  std::shared_ptr<EventParcel> place(wire::EventMessage event, const Offered& offered,
                                     const Copy& payload, Millis timeout, MonoTime now);
  // Drops the event for the destinations that it still waits for.
  void cancel(EventParcel& parcel, MonoTime now);
  void wait(Waiting waiting) { waiting_.push_back(std::move(waiting)); }
  // Makes has_work() true, so that a sleeping sender learns of a new deadline.
  void wake_sender() { resume_due_ = true; }
  // Publishes a `$sys` event to this node only. The event is dropped if it finds no room in time.
  void publish_system(std::string_view topic, BytesView params, const Now& now);
  // See EventPort::on_stored(). Never waits for room.
  void on_stored(const EventRow& row, std::optional<unsigned> depth, MonoTime now);
  bool hears_jobs() const { return of_jobs_ > 0; }
  // The number of nodes that an event on `topic` would go to. 0 for an invalid topic.
  std::size_t match_count(std::string_view topic, Scope scope = {}) const {
    return sender_.router().match_count(topic, scope);
  }

  // --- Requests
  // Like offer() and place(), for an event whose extras name the request. The caller sets `all`,
  // `deadline` and `done` in `request`, which an error leaves unchanged. kFull, kNotFound.
  Result<void> ask(std::uint64_t number, wire::EventMessage event, const Copy& payload,
                   OpenRequests::Request& request, MonoTime now);
  void forget_request(std::uint64_t number) { requests_.forget(number); }
  // Offers a callback's next reply to the requesting node, like offer(). Returns null if this node
  // made the request, and so has the reply already. kUnreachable.
  Result<const Offered*> answer(Asked& asked, bool failed, wire::EventMessage& event,
                                const Copy* payload = nullptr);

  // --- Registrations of this node
  Result<RegistrationId> add(LocalRegistration registration, MonoTime now);
  void remove(RegistrationId id);
  // A paused registration is sent no events and claims none, but its misses are counted. It still
  // gets the events that arrive for others. It must have no group, and no topic under `$sys`.
  void set_paused(RegistrationId id, bool is_paused, MonoTime now);
  // See EventIntake. Without `lost`, a registration under `$sys` gets the states of the members again.
  void repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost, const Now& now);
  // The next events for the registration's callback, without the requests that nobody waits for any
  // more. Call this until it returns nothing. Only then can the registration become runnable again.
  std::optional<EventBatch> next_batch(RegistrationId id, MonoTime now);
  void finish(RegistrationId id, EventBatch batch);
  void put_back(RegistrationId id, EventBatch batch) { intake_.put_back(id, std::move(batch)); }
  bool idle() const { return local_.empty() && intake_.idle(); }
  // Whether the next collect() can resume events that were held back.
  bool resumes() const { return resume_due_; }

  // --- Other nodes
  // Returns an error if the advert cannot be read. The previous advert then stays in effect.
  Result<void> set_member(const NodeId& node, Incarnation life, BytesView advert, MonoTime now);
  void remove_member(const NodeId& node, MonoTime now);
  // Sends the node nothing more. Its pool stays open, and requests to it stay open, until
  // kLastFramesWithin after the latest call.
  void remove_leaving_member(const NodeId& node, MonoTime now);
  static constexpr Millis kLastFramesWithin{500};
  void forget_member(const NodeId& node, MonoTime now);
  // See EventPort::receive() for `now.wall`.
  void receive(const NodeId& from, Incarnation life, BytesView message,
               const std::shared_ptr<const void>& frame, const Now& now);
  // Accepts no more events from other nodes, so that the callbacks can finish.
  void refuse_events() { intake_.refuse(); }

  // --- Output
  bool has_output() const {  // If false, the caller need not read the clock.
    return collected_ || intake_.has_spent() || intake_.has_requests() || requests_.has_over() ||
           intake_.has_runnable();
  }
  Output take_output(MonoTime now);
  // Grows when an event stops waiting, a window opens, or the known registrations change.
  std::uint64_t changes() const {
    return sender_.settled() + sender_.opened() + local_settled_ + sender_.router().changes();
  }

  // --- Sending
  bool has_work() const {  // Whether collect() or next_frame() has something to do.
    return sender_.has_frames() || sender_.has_control() || intake_.has_control() || resume_due_ ||
           advert_due_ || sender_.slow().due() || intake_.has_slow();
  }
  void collect(const Now& now);
  std::optional<EventFrameOut> next_frame(MonoTime now) { return sender_.take(now); }
  void put_back(EventFrameOut frame, MonoTime now) { sender_.put_back(std::move(frame), now); }
  void on_room(const NodeId& node) { sender_.on_room(node); }
  bool all_arrived(MonoTime now) { return sender_.all_arrived(now); }  // See EventSender.
  void on_sending(const std::vector<NodeId>& nodes, MonoTime now) {
    sender_.on_sending(nodes, now);
  }
  void add_spare(std::vector<Bytes> buffers) { sender_.add_spare(std::move(buffers)); }
  void tick(MonoTime now);
  MonoTime next_timer() const;

  const EventSender& sender() const { return sender_; }
  EventIntake& intake() { return intake_; }
  const EventIntake& intake() const { return intake_; }
  const OpenRequests& requests() const { return requests_; }
  std::uint64_t dropped() const { return sender_.dropped() + local_dropped_; }  // Counts copies.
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
  void drop_local(EventParcel& parcel, MonoTime now);
  void place_latest(MonoTime now);
  void apply(const LocalRegistrations::Changed& changed);
  void see_to_requests(MonoTime now);
  void settle(MonoTime now);
  void end_waits(MonoTime now);
  void cancel_removal(const NodeId& node);
  void tell_slow(const Now& now);
  void plan_own_tally(MonoTime at);
  void take_own_tally(MonoTime now);

  Self self_;
  std::uint64_t id_base_;  // The high half of this node's event IDs.
  EventSender sender_;
  std::size_t of_jobs_ = 0;  // The number of interests that can match `$sys.job`.
  EventRouter system_;       // Routes to this node's registrations under `$sys`.
  std::uint64_t system_seq_ = 0;
  EventIntake intake_;
  OpenRequests requests_;
  LatestFeed own_latest_;  // For this node's own registrations.
  Bytes answer_extras_;
  MemberRecap member_recap_;
  std::deque<Local> local_;     // Events that wait for room in this node's registrations.
  MonoTime local_at_ = kNever;  // when to try again
  MonoTime own_tally_at_ = kNever;
  std::vector<Waiting> waiting_;
  std::vector<std::pair<NodeId, MonoTime>> leaving_;  // When each is removed, the earliest first.
  std::optional<Error> closed_;
  Output output_;
  bool collected_ = false;  // `output_` may hold something.
  RegistrationId last_id_ = 0;
  bool advert_due_ = false;
  bool resume_due_ = false;
  std::uint64_t local_dropped_ = 0;
  std::uint64_t local_settled_ = 0;  // see EventSender::settled()
};

}  // namespace headrace
