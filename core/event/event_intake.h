// EventIntake: the subscriber's end of best-effort events: frames come in under the byte window of
// the link, events go into the queues of the registrations that they are offered to.
//
// Owned by a node's event plane, which locks around it, or by the simulator's. No clock, no
// threads. No event is copied: queues look into the frame, which they keep alive.
//
// A registration's evaluator is asked first: what it does not act on takes no room. When the last
// of its `count` evaluations is over, a registration is offered nothing more, and ends when its
// queue is empty.
//
// Bytes leave the window when the event is in all of its queues. A full queue holds the window back
// while its callbacks can be expected to be done with what waits there within the time that the
// publisher would wait (RegistrationQueue::time_left); otherwise the event is dropped for that
// registration alone. What is held back goes on by resume(). A registration with another
// `overflow` holds nothing back: older events make room there. Held back is also what would keep the
// caller for too long: it goes on with the next turn.
//
// Limits: the window of each link, and limits::kMembers of those; those who send share
// limits::kLaneWindowsBytes; limits::kRegistrationQueueBytes a
// queue; limits::kPayloadsAtOnce payloads in pieces a link and limits::kAssembledBytes of all, where
// the largest holder pays first. What a sender leaves unfinished is dropped after 10 to 20 s.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "core/base/metric_list.h"
#include "core/event/registration/evaluator.h"
#include "core/event/registration/latest_seen.h"
#include "core/event/registration/local_registrations.h"
#include "core/event/registration/misses.h"
#include "core/event/registration/registration_queue.h"
#include "core/event/shared_memory.h"
#include "core/event/slow_watch.h"
#include "core/flow/byte_window.h"
#include "core/topic/topic_cache.h"
#include "core/topic/topic_counters.h"
#include "core/wire/blob.h"
#include "core/wire/event_extras.h"
#include "core/wire/event_frame.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/published.h"
#include "headrace/time.h"

namespace headrace {

class EventIntake final {
 public:
  // What the callbacks of a registration have done.
  struct Progress {
    std::uint64_t ended = 0;
    Nanos request{0};  // what it takes for a request, once that is known
  };
  using Watch = std::function<Progress(RegistrationId)>;
  enum class Placed : std::uint8_t {
    kTaken,     // in the queues of all that act on it
    kNoRoom,    // in none: a queue is full, and worth waiting for
    kDropped,   // in all but those that are full, and too slow
    kUnwanted,  // offered to nobody
  };
  struct Counts {
    std::uint64_t received = 0;  // events from other nodes
    std::uint64_t dropped = 0;   // copies that found a queue full, or gave way in one
    std::uint64_t unwanted = 0;
    std::uint64_t malformed = 0;  // frames and events
    std::uint64_t lost = 0;       // events whose payload did not arrive whole
    std::uint64_t missed = 0;     // events that others dropped, for want of room here
    std::uint64_t shared = 0;     // events whose payload came through shared memory
  };
  // Of one registration.
  struct Use {
    std::uint64_t offered = 0;  // and evaluated
    std::uint64_t taken = 0;    // that it acts on, and that found a place
    std::uint64_t dropped = 0;  // ... and that found none, or gave way to newer ones
    std::uint64_t missed = 0;   // never offered, as a tally has shown
    std::optional<std::uint64_t> left{};  // evaluations, if they are counted
  };

  // To a request of this node.
  struct Answered {
    EventOrigin origin;  // keeps what `event` looks into
    wire::EventMessage event;
    wire::EventExtras::Answer answer;
  };

  EventIntake(Incarnation self, Watch watch) : self_(self), progress_(std::move(watch)) {}

  // Under another incarnation: what has not reached a queue is lost, registrations and queues stay.
  void restart(Incarnation self);

  const LocalRegistrations& registrations() const { return registrations_; }
  const RegistrationAdvert& advert() { return registrations_.advert(); }
  Result<LocalRegistrations::Changed> add(LocalRegistration registration);
  // What waits in its queue is dropped.
  Result<LocalRegistrations::Changed> remove(RegistrationId id);
  LocalRegistrations::Changed set_paused(RegistrationId id, bool is_paused) {
    return registrations_.find(id) != nullptr ? registrations_.set_paused(id, is_paused) : std::nullopt;
  }
  // The registration needs these events again if they are retained. An empty list means all events.
  void repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost, const NodeId& self);
  // Ends the registration as if its count had run out.
  void drain(RegistrationId id) {
    if (const auto at = takers_.find(id); at != takers_.end() && !at->second.spent) spend(id);
  }
  // Null if there is none of that id.
  const Use* use(RegistrationId id) const;
  // Of registrations whose count has run out: what the advert says otherwise from now on, and later,
  // when nothing waits for its callbacks any more, that it has ended.
  bool has_spent() const { return !changes_.empty() || !over_.empty(); }
  std::vector<InterestChange> take_changes() { return std::exchange(changes_, {}); }
  std::vector<RegistrationId> take_over() { return std::exchange(over_, {}); }
  // Bytes that wait for callbacks, or are kept by those that run.
  std::size_t waiting() const { return waiting_; }

  // An event of this node itself, whose publisher waits so long; if not at all, those get it that have
  // room.
  Placed place(const EventOrigin& origin, const wire::EventMessage& event, Millis timeout,
               MonoTime now);

  // From other nodes.
  // `now.wall`: see EventPort::receive().
  void on_frame(const NodeId& from, Incarnation life, const wire::EventFrame& frame,
                const std::shared_ptr<const void>& hold, const Now& now);
  // From now on what comes is let go of, and nobody waits for it.
  void refuse() { refuses_ = true; }
  void on_mark(const NodeId& from, Incarnation life, const wire::LaneMark& mark);
  void on_query(const NodeId& from, Incarnation life, const wire::LaneQuery& query, MonoTime now,
                const std::optional<wire::PoolOffer>& offer = {}, std::uint64_t loss_reports = 0);
  // `memory` must outlive its use. Null: none, and the pools of other nodes are closed.
  void use_shared_memory(SharedMemory* memory);
  // Of a former member, what arrived is still delivered, and its window is kept until it is
  // forgotten: a node that was only believed dead, by this one alone perhaps, goes on in it.
  void set_is_member(const NodeId& node, bool is_member);
  void forget_member(const NodeId& node);  // For a node that is no member.
  void count_malformed() { ++counts_.malformed; }

  // Registrations whose queue was empty and is not: somebody must take() from it.
  std::vector<RegistrationId> take_runnable() { return std::exchange(runnable_, {}); }
  bool has_runnable() const { return !runnable_.empty(); }
  // Until it gives nothing: then the registration may become runnable again.
  std::optional<EventBatch> take(RegistrationId id);
  // Whether that is a request whose answer would come too late, to judge by the last one.
  bool is_late(RegistrationId id, const EventBatch& batch, MonoTime now) const;
  // Its callback does not run, and that counts as an event dropped: whoever asks has given up, or is
  // about to.
  void pass_over(RegistrationId id, const EventBatch& batch);
  // All callbacks of the batch have run, or will not. True if there is so much room now that going
  // on with what is held back is worth it.
  bool finish(RegistrationId id, EventBatch batch);
  void put_back(RegistrationId id, EventBatch batch);
  bool idle() const;  // nothing waits, and nothing was taken without being finished

  bool holds_back() const { return !held_back_.empty(); }
  // Takes in what was held back, as far as there is room now. Call it when finish() says so, and at
  // next_timer().
  void resume(MonoTime now);
  // Requests and answers that passed through here: who asked, and is to be answered; who asked and
  // gets no answer, or no further one; the answers to this node's own requests.
  bool has_requests() const {
    return !askers_.empty() || !unanswered_->empty() || !answers_.empty();
  }
  std::vector<Asker> take_askers() { return std::exchange(askers_, {}); }
  std::vector<Asker> take_unanswered() { return std::exchange(*unanswered_, {}); }
  std::vector<Answered> take_answers() { return std::exchange(answers_, {}); }
  // Whether it is a member, in that life, whose events arrive here.
  bool hears(const NodeId& node, Incarnation life) const;

  // The lowest `seq` of this node's own events that a registration with `latest` has lost since the
  // last call. Call it before take_control(), which tells the other publishers.
  std::optional<std::uint64_t> take_own_losses(const NodeId& self);
  Misses& misses() { return misses_; }
  // Messages for the control lane.
  std::vector<std::pair<NodeId, Bytes>> take_control(MonoTime now);
  bool has_control() const { return !control_.empty() || touched_ || misses_.has_losses(); }
  MonoTime next_timer() const;

  const Counts& counts() const { return counts_; }
  TopicCounters& topics() { return topics_; }
  const TopicCounters& topics() const { return topics_; }
  void metrics(MetricList& out) const;
  // Registrations that lose events, and nodes that drop events for this one.
  std::vector<SlowWatch<RegistrationId>::News> take_slow(MonoTime now);
  std::vector<SlowWatch<NodeId>::News> take_missed(MonoTime now);
  bool has_slow() const { return slow_.due() || missed_.due(); }
  MonoTime next_slow() const { return std::min(slow_.next_timer(), missed_.next_timer()); }
  std::uint64_t lost_bytes() const;

  void invariants() const;  // see core/base/invariant.h

 private:
  struct SharedPayload {
    std::uint64_t blob = 0;
    std::uint64_t size = 0;  // in the window
    PayloadCopy payload;  // null: lost
  };
  struct Pending {
    EventOrigin origin;
    BytesView rest;  // messages not yet taken in
    Nanos patience = kPublishTimeout;
    std::vector<SharedPayload> shared{};  // of those messages, the next one last
    std::uint64_t shared_bytes = 0;
    wire::PreviousEvent previous{};  // The last event that was taken in.

    std::uint64_t bytes() const { return rest.size() + shared_bytes; }  // in the window
  };
  // A registration's end of the way.
  struct Taker {
    explicit Taker(const LocalRegistration& registration)
        : evaluator(registration), queue(registration), group(registration.group),
          counts_selected(!evaluator.trivial() && registration.every == Nanos{0} && !registration.by_program &&
                          !registration.count) {
      use.left = registration.count;
      if (registration.latest) latest.emplace();
    }
    bool simple() const { return evaluator.trivial() && group.empty() && !use.left && !latest; }

    Evaluator evaluator;
    RegistrationQueue queue;
    std::string group;
    Use use;
    std::optional<LatestSeen> latest;
    bool spent = false;
    // Whether it acts on exactly the events that publishers select for it. Otherwise each event that
    // they may have counted is an arrival. With a named filter, that can hide a miss but never invents one.
    bool counts_selected;
    Arrivals* arrivals = nullptr;  // Invalid once the registration is spent.
  };
  // Those that an event is offered to.
  struct Audience {
    unsigned depth = 0;
    std::vector<Taker*> takers{};
    bool simple = true;  // all of them act on each event
    mutable TopicCounters::Slot counters{};
  };
  // A payload that came in pieces, and the frame of its event.
  struct Whole {
    std::shared_ptr<const void> frame;
    Bytes payload;
  };
  struct Source {
    Source(const NodeId& id, Incarnation self, std::uint64_t sessions);

    NodeId node;
    Incarnation life = 0;
    // How far its time of day is at least ahead of the time here: by pings, and by its requests.
    std::optional<Nanos> clock, clock_by_requests;
    wire::LossReport losses;
    unsigned loss_repeats = 0;  // The repeats that remain. 0 once the report is acknowledged.
    MonoTime repeat_losses_at{};
    std::uint64_t lost_bytes = 0;  // The window's count, as of the last report.
    ByteWindowReceiver window;
    wire::BlobAssembler blobs;
    MonoTime piece_at{};  // when the last piece came
    MonoTime frame_at{};
    std::shared_ptr<const Whole> whole;  // of the event at the front, if it came in pieces
    std::deque<Pending> pending;         // held back, but for the frame under way
    std::unordered_set<std::string> told_gone;
    std::uint64_t missed = 0;  // as it said
    std::optional<wire::PoolOffer> offer;
    std::unique_ptr<PeerPool> pool;
    bool offer_failed = false;
    MonoTime offer_again_at{};
    bool member = true;
    bool forgotten = false;
    bool watched = false;
    bool sends = false;  // sent events since they were last counted

    bool gone() const { return !member && pending.empty(); }
  };

  Source& source(const NodeId& node, Incarnation life);
  void watch(Source& source);
  void resize(Source& source, MonoTime now);
  void forget_gone(bool all);
  const Audience& audience(std::string_view topic, unsigned depth);
  void evaluate(const Audience& audience, const EventOrigin& origin,
                const wire::EventMessage& event, MonoTime now);
  void count(const Audience& audience, MonoTime now);
  void count_dropped(Taker& taker, std::uint64_t events);
  void spend(RegistrationId id);
  void end_if_over(RegistrationId id);
  // `left`: bytes of the frame from there on.
  Placed place(const Audience& audience, const EventOrigin& origin, const wire::EventMessage& event,
               std::size_t left, MonoTime now);
  Placed push(const std::vector<Taker*>& takers, const EventOrigin& origin,
              const wire::EventMessage& event, std::size_t left, MonoTime now);
  Placed place_special(const EventOrigin& origin, const wire::EventMessage& event, std::size_t left,
                       MonoTime now);
  Placed place_request(const EventOrigin& origin, const wire::EventMessage& event,
                       const wire::EventExtras& extras, MonoTime now);
  static Nanos to_patience(std::uint64_t millis);
  Nanos age(const EventOrigin& origin, const wire::EventMessage& event, MonoTime now);
  std::uint64_t push_latest(Taker& taker, const EventOrigin& origin, const wire::EventMessage& event);
  void collect_losses(Taker& taker);
  void note_loss(const NodeId& publisher, std::uint64_t from);
  void lose_payloads(const Source& source, std::size_t count);
  void report_losses();
  Placed place_latest(const EventOrigin& origin, const wire::EventMessage& event,
                      const wire::EventExtras& extras, MonoTime now);
  bool take_answer(const EventOrigin& origin, const wire::EventMessage& event);
  void take_in(Source& source, MonoTime now);
  bool take_in(Source& source, Pending& pending, MonoTime now);
  bool take_event(Source& source, const EventOrigin& origin, const wire::EventMessage& event,
                  std::size_t left, MonoTime now);
  bool take_whole(Source& source, const EventOrigin& origin, wire::EventMessage event,
                  MonoTime now);
  void open_pool(Source& source);
  void retry_pool(Source& source, MonoTime now);
  void hold_shared(Source& source, Pending& pending,
                   const std::vector<wire::PoolReference>& references);
  bool take_shared(Source& source, Pending& pending, wire::EventMessage event, MonoTime now);
  void take_piece(Source& source, const wire::BlobPiece& piece, MonoTime now);
  bool make_room(const Source& source, std::size_t bytes);
  void drop_idle(MonoTime now);
  void drop_unfinished(Source& source);
  void answer_gone(Source& source, const wire::EventMessage& event);
  void registrations_changed();

  Incarnation self_;
  const Watch progress_;
  SharedMemory* shared_memory_ = nullptr;
  LocalRegistrations registrations_;
  std::unordered_map<RegistrationId, Taker> takers_;
  Misses misses_;
  std::unordered_map<NodeId, std::unique_ptr<Source>> sources_;
  SlowWatch<RegistrationId> slow_;
  SlowWatch<NodeId> missed_;
  std::vector<Source*> held_back_;
  std::vector<Source*> watched_;  // whose window may have something to say
  std::vector<RegistrationId> runnable_;
  std::vector<std::pair<NodeId, Bytes>> control_;
  std::vector<std::vector<wire::EventMessage>> spare_;  // memory of finished batches
  bool touched_ = false;
  bool refuses_ = false;
  std::size_t senders_ = 0;      // sources that sent events since then
  std::size_t senders_before_ = 0;
  MonoTime counted_at_{};
  MonoTime resume_at_ = kNever;
  MonoTime idle_at_ = kNever;  // when to look for payloads whose rest does not come
  std::map<NodeId, std::uint64_t> losses_;  // Not yet reported. See wire::LossReport::from.
  std::uint64_t sessions_ = 0;     // opened to any sender that was forgotten: the most
  std::uint64_t lost_before_ = 0;  // bytes, of senders that were forgotten
  Counts counts_;
  TopicCounters topics_;

  // For the depth last asked for: publishers differ in it only while their views converge.
  TopicCache<Audience> audiences_{limits::kRouteCacheBytes};

  // Of the event at hand, where it is not that simple.
  Nanos patience_ = kPublishTimeout;  // of its publisher
  SelectorInput input_;
  std::vector<Taker*> acting_;
  NodeId publisher_;  // whose text stands in publisher_hex_
  std::string publisher_hex_;
  std::vector<Asker> askers_;
  std::vector<Answered> answers_;
  const std::shared_ptr<std::vector<Asker>> unanswered_ = std::make_shared<std::vector<Asker>>();
  std::vector<InterestChange> changes_;
  std::vector<RegistrationId> over_;
  std::size_t waiting_ = 0;
  std::size_t begun_ = 0;    // batches, since the last take_control()
};

}  // namespace headrace
