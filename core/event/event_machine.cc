#include "core/event/event_machine.h"

#include <unordered_set>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/event/event_id.h"
#include "core/event/slow_news.h"
#include "core/flow/period.h"
#include "core/topic/system_topics.h"
#include "core/value/value_codec.h"
#include "core/wire/event_extras.h"
#include "core/wire/event_frame.h"
#include "core/wire/kinds.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

constexpr Millis kLocalRetry{10};  // For noticing that a full queue has stalled.
// `$sys` events are numbered separately, so that receivers see no gaps in the program's events.
constexpr std::uint64_t kSystemSeq = 1ULL << 63;
constexpr std::size_t kSystemWaiting = 1024;  // The most `$sys` events that wait for a full queue.

template <typename T>
void append(std::vector<T>& to, std::vector<T> more) {
  for (auto& one : more) to.push_back(std::move(one));
}

// The member whose state this event reports, if it is such an event.
std::optional<NodeId> member_whose_state(std::string_view topic, BytesView params) {
  if (!topic.starts_with("$sys.member.") || topic.ends_with(".advert")) return {};
  const auto decoded = decode_params(params);
  if (!decoded) return {};
  const auto node = decoded->find("node");
  if (!node) return {};
  const auto id = (*node)->as_text().and_then(NodeId::parse);
  return id ? std::optional(*id) : std::nullopt;
}

}  // namespace

EventMachine::EventMachine(const Self& self, EventIntake::Watch watch)
    : self_(self),
      id_base_(event_id(self.node, self.life, 0).high()),
      sender_(self,
              [this] {
                const auto waiting = intake_.waiting();
                return waiting > limits::kLaneWindowBytes / 2 ? waiting : 0;
              }),
      system_(self.node),
      intake_(self.life, std::move(watch)) {}

void EventMachine::restart(Incarnation life) {
  self_.life = life;
  id_base_ = event_id(self_.node, life, 0).high();
  sender_.restart(life);
  intake_.restart(life);
  advert_due_ = true;
}

void EventMachine::close(const Error& why) {
  closed_ = why;
  requests_.end_all(why);
}

// --- Events of this node

Result<const EventMachine::Offered*> EventMachine::forbidden() {
  return fail(Code::kForbidden, "only Headrace publishes to $sys and below; use another topic");
}

std::shared_ptr<EventParcel> EventMachine::place(wire::EventMessage event, const Offered& offered,
                                                 const Copy& payload, Millis timeout,
                                                 MonoTime now) {
  event.extras = offered.local_extras;
  auto parcel = std::make_shared<EventParcel>(event, payload);
  parcel->timeout = timeout;
  sender_.place(offered.without_room, parcel, now);
  if (offered.local) place_local(parcel, now);
  return parcel;
}

// Delivers to this node's registrations. Without room, the event waits if it may, or is dropped.
void EventMachine::place_local(const std::shared_ptr<EventParcel>& parcel, MonoTime now) {
  EventOrigin origin{self_.node, self_.life, parcel, parcel->size()};
  origin.published_at = now;
  if (!local_.empty()) resume_local(now);  // Waiting events go first.
  const bool behind = std::any_of(local_.begin(), local_.end(), [&](const Local& earlier) {
    return earlier.parcel->event.topic == parcel->event.topic;
  });
  const auto placed = behind ? EventIntake::Placed::kNoRoom
                             : intake_.place(origin, parcel->event, parcel->timeout, now);
  if (placed == EventIntake::Placed::kNoRoom && parcel->timeout > Millis{0}) {
    local_.push_back({parcel, std::move(origin)});
    ++parcel->waiting;
    local_at_ = std::min(local_at_, now + kLocalRetry);
    resume_due_ = true;  // Makes the sending thread read next_timer() again.
  } else if (placed == EventIntake::Placed::kNoRoom) {
    drop_local(*parcel, now);
  } else if (placed != EventIntake::Placed::kTaken) {
    ++parcel->dropped;
    ++local_dropped_;
  }
}

// For an event that found no room although the registrations make progress, so none is blamed.
void EventMachine::drop_local(EventParcel& parcel, MonoTime now) {
  ++parcel.dropped;
  ++local_dropped_;
  ++sender_.topics().of(parcel.event.topic).dropped;
  sender_.slow().dropped(self_.node, 1);
  if (sender_.retained().holds(parcel.event)) own_latest_.on_missed(parcel.event.seq);
  plan_own_tally(now + kWindowPeriod);
}

void EventMachine::plan_own_tally(MonoTime at) {
  own_tally_at_ = std::min(own_tally_at_, at);
  resume_due_ = true;  // Makes the sending thread read next_timer() again.
}

void EventMachine::take_own_tally(MonoTime now) {
  if (now < own_tally_at_) return;
  const auto tally = sender_.router().take_tally(self_.node, local_.size());
  intake_.misses().on_tally(self_.node, self_.life, tally);
  const bool is_complete = tally.is_exact && tally.counts.size() < wire::Tally::kMostCounts;
  own_tally_at_ = is_complete ? kNever : now + kWindowPeriod;
}

// Events of one topic keep their order. A slow registration delays no other topic.
void EventMachine::resume_local(MonoTime now) {
  std::unordered_set<std::string_view> full;  // Topics, as views into events that stay in `local_`.
  std::erase_if(local_, [&](const Local& local) {
    const auto& [parcel, origin] = local;
    if (full.contains(parcel->event.topic)) return false;
    const auto placed = intake_.place(origin, parcel->event, parcel->timeout, now);
    if (placed == EventIntake::Placed::kNoRoom) {
      full.insert(parcel->event.topic);
      return false;
    }
    --parcel->waiting;
    ++local_settled_;
    if (placed != EventIntake::Placed::kTaken) {
      ++parcel->dropped;
      ++local_dropped_;
    }
    return true;
  });
  local_at_ = local_.empty() ? kNever : now + kLocalRetry;
}

void EventMachine::cancel(EventParcel& parcel, MonoTime now) {
  sender_.cancel(parcel, now);
  const auto erased =
      std::erase_if(local_, [&](const Local& local) { return local.parcel.get() == &parcel; });
  if (erased == 0) return;
  --parcel.waiting;
  drop_local(parcel, now);
}

void EventMachine::end_waits(MonoTime now) {
  std::erase_if(waiting_, [&](Waiting& one) {
    if (one.parcel->waiting > 0 && now < one.deadline && !closed_) return false;
    if (one.parcel->waiting > 0) cancel(*one.parcel, now);
    one.published->dropped = one.parcel->dropped;
    if (closed_) one.published = fail(*closed_);
    output_.publishes.push_back(std::move(one));
    collected_ = true;
    return true;
  });
}

void EventMachine::publish_system(std::string_view topic, BytesView params, const Now& now) {
  if (const auto member = member_whose_state(topic, params))
    member_recap_.note(*member, topic, params);
  const auto route = system_.route(topic);
  if (!route || route->reach(self_.node) == 0) return;
  const wire::EventMessage event{
      kSystemSeq | ++system_seq_, now.wall, topic, route->depth, params, {}, 0, {}};
  const auto parcel = std::make_shared<EventParcel>(event);
  ++sender_.topics().of(topic).published;
  if (local_.size() >= kSystemWaiting) parcel->timeout = Millis{0};
  place_local(parcel, now.mono);
}

void EventMachine::on_stored(const EventRow& row, std::optional<unsigned> depth, MonoTime now) {
  const bool local = row.has(EventRow::kLocal);
  auto headers = with_header(row.headers, kDurableHeader, row.id.hex());
  if (local) headers = with_header(headers, kLocalHeader);
  const auto extras = wire::encode_extras({{}, headers});
  wire::EventMessage event{0, row.time, row.topic, 0, row.params, row.payload, 0, extras};
  if (!depth) return sender_.restore(event, row.holder);
  const auto offered = offer(event, Millis{0}, {*depth, local});
  if (!offered) return;
  if (row.has(EventRow::kRetain)) retain(event, {}, row.holder);
  if ((*offered)->local || !(*offered)->without_room.empty())
    place(event, **offered, {}, Millis{0}, now);
}

// --- Requests

Result<void> EventMachine::ask(std::uint64_t number, wire::EventMessage event, const Copy& payload,
                               OpenRequests::Request& request, MonoTime now) {
  if (requests_.full()) {
    return fail(Code::kFull, std::to_string(limits::kOpenRequests) +
                                 " requests are waiting for replies, which is the limit: try again "
                                 "when some have finished");
  }
  const auto found = offer(event, kPublishTimeout, {}, &payload);
  if (!found) return fail(found.error());
  const auto& offered = **found;
  if (offered.destinations == 0) {
    return fail(Code::kNotFound, "nobody is registered for " + shown(event.topic));
  }
  request.topic = event.topic;
  request.nodes = sender_.last_destinations();
  if (offered.local || !offered.without_room.empty()) {
    request.parcel = place(event, offered, payload, kPublishTimeout, now);
  }
  requests_.open(number, std::move(request));
  resume_due_ = true;  // Makes the sending thread read next_timer() again.
  return {};
}

Result<const EventMachine::Offered*> EventMachine::answer(Asked& asked, bool failed,
                                                          wire::EventMessage& event,
                                                          const Copy* payload) {
  const auto& [node, life, request] = asked.asker;
  wire::EventExtras extras;
  extras.answer = {request, --asked.open == 0, false, failed};
  if (node == self_.node) {
    requests_.take(node, extras.answer, event.params, event.payload);
    return nullptr;
  }
  answer_extras_ = encode_extras(extras);
  event.extras = answer_extras_;
  const auto* offered = sender_.offer_to(node, life, event, payload);
  if (offered == nullptr)
    return fail(Code::kUnreachable,
                "cannot reply: the node that sent the request is no longer reachable");
  return offered;
}

// Opens lanes for the replies to new requests, and accepts the replies to this node's requests.
// Also notifies the requesters that will get no reply.
void EventMachine::see_to_requests(MonoTime now) {
  for (const auto& [node, life, request] : intake_.take_askers()) {
    if (intake_.hears(node, life)) sender_.meet(node, life);
  }
  for (const auto& [origin, event, answer] : intake_.take_answers()) {
    requests_.take(origin.node, answer, event.params, event.payload);
  }
  for (const auto& [node, life, request] : intake_.take_unanswered()) {
    wire::EventExtras extras;
    extras.answer = {request, true, true, false};
    if (node == self_.node) {
      requests_.take(node, extras.answer, {}, {});
      continue;
    }
    const auto encoded = encode_extras(extras);
    wire::EventMessage event{0, {}, {}, 0, {}, {}, 0, encoded};
    const auto* offered = sender_.offer_to(node, life, event);
    if (offered != nullptr && !offered->without_room.empty()) {
      place(event, *offered, {}, kPublishTimeout, now);
    }
  }
}

// --- Registrations of this node

// This node's own publishes see the change at once. The advert follows in the next turn.
void EventMachine::apply(const LocalRegistrations::Changed& changed) {
  if (!changed) return;
  // The pattern has been parsed already, so the change cannot fail.
  HEADRACE_CHECK(sender_.router().change_interest(self_.node, *changed).has_value());
  changed->held && !changed->interest.is_paused
      ? own_latest_.add(changed->interest, sender_.latest_finder())
      : own_latest_.remove(changed->interest);
  if (is_system_topic(changed->interest.topic)) {
    HEADRACE_CHECK(system_.change_interest(self_.node, *changed).has_value());
    // Other nodes need to know only whether a registration matches `$sys.job`.
    if (!hears_of_jobs(changed->interest.topic)) return;
    changed->held ? ++of_jobs_ : --of_jobs_;
  }
  advert_due_ = true;
}

Result<RegistrationId> EventMachine::add(LocalRegistration registration, MonoTime now) {
  registration.id = last_id_ + 1;
  const auto changed = intake_.add(std::move(registration));
  if (!changed) return fail(changed.error());
  ++last_id_;
  apply(*changed);
  place_latest(now);
  return last_id_;
}

// Delivers this node's retained events. Other nodes send theirs when they see the registration.
void EventMachine::place_latest(MonoTime now) {
  if (own_latest_.is_idle()) return;
  own_latest_.plan(sender_.latest_finder(), now);
  while (const auto parcel = sender_.next_latest(own_latest_)) place_local(parcel, now);
}

void EventMachine::remove(RegistrationId id) {
  if (const auto changed = intake_.remove(id)) apply(*changed);
  resume_due_ |= intake_.holds_back() || !local_.empty();
}

void EventMachine::repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost,
                                 const Now& now) {
  const LocalRegistration* registration = intake_.registrations().find(id);
  if (registration == nullptr || !is_system_topic(registration->pattern.text()))
    return intake_.repeat_latest(id, lost, self_.node);
  if (!lost.empty()) return;
  const Bytes extras = wire::encode_extras({.latest = id});
  for (const auto& [member, topic, params] : member_recap_.items()) {
    const wire::EventMessage event{
        kSystemSeq | ++system_seq_, now.wall, topic, 0, params, {}, 0, extras};
    place_local(std::make_shared<EventParcel>(event), now.mono);
  }
}

void EventMachine::set_paused(RegistrationId id, bool is_paused, MonoTime now) {
  apply(intake_.set_paused(id, is_paused));
  if (is_paused) return;
  place_latest(now);
  plan_own_tally(now);
}

std::optional<EventBatch> EventMachine::next_batch(RegistrationId id, MonoTime now) {
  for (;;) {
    auto batch = intake_.take(id);
    if (!batch || !intake_.is_late(id, *batch, now)) return batch;
    intake_.pass_over(id, *batch);
    finish(id, std::move(*batch));
  }
}

void EventMachine::finish(RegistrationId id, EventBatch batch) {
  if (intake_.finish(id, std::move(batch))) {
    resume_due_ |= intake_.holds_back() || !local_.empty();
  }
}

// --- Other nodes

Result<void> EventMachine::set_member(const NodeId& node, Incarnation life, BytesView advert,
                                      MonoTime now) {
  cancel_removal(node);
  intake_.set_is_member(node, true);
  auto set = sender_.set_member(node, life, advert);
  sender_.send_latest(now);
  return set;
}

void EventMachine::remove_member(const NodeId& node, MonoTime now) {
  cancel_removal(node);
  sender_.remove_member(node, now);
  intake_.set_is_member(node, false);
  requests_.remove_member(node);
}

void EventMachine::remove_leaving_member(const NodeId& node, MonoTime now) {
  cancel_removal(node);
  sender_.remove_member(node, now, /*may_return=*/false);
  leaving_.emplace_back(node, now + kLastFramesWithin);
}

void EventMachine::cancel_removal(const NodeId& node) {
  std::erase_if(leaving_, [&](const auto& one) { return one.first == node; });
}

// The receiving end of a lane is freed only right after remove_leaving_member(). A node that was
// taken for dead may return in the same incarnation, and then continues its old session.
void EventMachine::forget_member(const NodeId& node, MonoTime now) {
  const bool has_left =
      std::ranges::any_of(leaving_, [&](const auto& one) { return one.first == node; });
  remove_member(node, now);
  sender_.forget_member(node);
  if (has_left) intake_.forget_member(node);
}

void EventMachine::receive(const NodeId& from, Incarnation life, BytesView message,
                           const std::shared_ptr<const void>& frame, const Now& now) {
  wire::Reader in(message);
  const auto fields = in.array(limits::kValueElements);
  const auto kind = in.u64();
  if (kind == number(wire::Kind::kEventFrame)) {
    if (wire::EventFrame events; decode(in, events, fields)) {
      intake_.on_frame(from, life, events, frame, now);
    }
  } else if (kind == number(wire::Kind::kLaneState)) {
    wire::LaneState state;
    decode(in, state);
    const bool pool_mapped = fields > 2 && in.boolean();
    const auto losses = fields > 4 ? wire::LossReport{in.u64(), in.u64()} : wire::LossReport{};
    if (in.ok()) {
      sender_.on_state(from, state, now.mono, pool_mapped);
      sender_.on_loss_report(from, state.session, losses);
      sender_.send_latest(now.mono);
    }
  } else if (kind == number(wire::Kind::kLaneMark)) {
    wire::LaneMark mark;
    decode(in, mark);
    if (in.ok()) intake_.on_mark(from, life, mark);
  } else if (kind == number(wire::Kind::kLaneQuery)) {
    wire::LaneQuery query;
    decode(in, query);
    std::optional<wire::PoolOffer> pool;
    if (fields > 2 && !in.try_nil()) decode(in, pool.emplace());
    const auto loss_reports = fields > 3 ? in.u64() : 0;
    if (in.ok()) intake_.on_query(from, life, query, now.mono, pool, loss_reports);
  } else if (kind == number(wire::Kind::kEventGone)) {
    wire::EventGone gone;
    if (decode(in, gone)) sender_.router().gone(from, gone.topic, gone.depth, gone.version);
  } else {
    in.fail();
  }
  if (!in.ok()) intake_.count_malformed();
}

// --- Output

void EventMachine::settle(MonoTime now) {
  if (intake_.has_spent()) {
    for (const auto& change : intake_.take_changes()) apply(change);
    append(output_.ended, intake_.take_over());
  }
  if (intake_.has_requests()) see_to_requests(now);
}

EventMachine::Output EventMachine::take_output(MonoTime now) {
  settle(now);
  output_.requests = requests_.take_over();
  for (const auto& request : output_.requests) {
    if (request.parcel && request.parcel->waiting > 0) cancel(*request.parcel, now);
  }
  output_.runnable = intake_.take_runnable();
  collected_ = false;
  return std::exchange(output_, {});
}

// Publishes `$sys.slow` events about the nodes and registrations that lose events for lack of room.
void EventMachine::tell_slow(const Now& now) {
  const auto tell = [&](const SlowNews& news) { publish_system(news.topic, news.params, now); };
  for (const auto& news : sender_.take_slow(now.mono)) tell(slow_news("node", news));
  for (const auto& news : intake_.take_missed(now.mono)) tell(slow_news("self", news));
  for (const auto& news : intake_.take_slow(now.mono)) {
    const auto* registration = intake_.registrations().find(news.key);
    if (registration != nullptr) tell(slow_news(news, registration->pattern.text()));
  }
}

void EventMachine::collect(const Now& now) {
  if (std::exchange(resume_due_, false)) {
    intake_.resume(now.mono);
    resume_local(now.mono);
  }
  tell_slow(now);
  settle(now.mono);
  if (std::exchange(advert_due_, false)) {
    wire::Writer out(output_.advert.emplace());
    encode(out, intake_.advert());
  }
  if (const auto from = intake_.take_own_losses(self_.node)) own_latest_.on_missed(*from);
  append(output_.control, sender_.take_control());
  append(output_.control, intake_.take_control(now.mono));
  append(output_.sent, sender_.take_over());
  for (const auto& [id, events] : intake_.misses().take_losses()) output_.losses[id] += events;
  end_waits(now.mono);
  collected_ = true;
}

void EventMachine::tick(MonoTime now) {
  sender_.tick(now);
  intake_.resume(now);
  if (now >= local_at_) resume_local(now);
  take_own_tally(now);
  place_latest(now);
  while (!leaving_.empty() && leaving_.front().second <= now)
    remove_member(NodeId(leaving_.front().first), now);
  requests_.tick(now);
  end_waits(now);
}

MonoTime EventMachine::next_timer() const {
  auto at = std::min({sender_.next_timer(), intake_.next_timer(), requests_.next_timer(), local_at_,
                      sender_.slow().next_timer(), intake_.next_slow(), own_latest_.next_timer(),
                      own_tally_at_});
  if (!leaving_.empty()) at = std::min(at, leaving_.front().second);
  for (const auto& one : waiting_) at = std::min(at, one.deadline);
  return at;
}

void EventMachine::metrics(MetricList& out) const {
  out.counter("headrace_events_published_total", sender_.offered(),
              "Best-effort events that this node published.");
  out.counter("headrace_events_send_dropped_total", dropped(),
              "Copies of events that this node dropped instead of sending them.");
  out.gauge("headrace_event_send_queue_bytes", sender_.queued_bytes(),
            "Bytes of events that wait for the sockets.");
  out.gauge("headrace_event_backlog_bytes", sender_.held_bytes(),
            "Bytes of large events that are being sent, and of the events behind them.");
  out.counter("headrace_event_replies_dropped_total", requests_.dropped(),
              "Replies that were too late or too large for their request.");
  intake_.metrics(out);
}

}  // namespace headrace
