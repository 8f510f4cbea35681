#include "core/event/event_sender.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/event/event_id.h"
#include "core/flow/period.h"
#include "core/wire/kinds.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

// Whether the publisher of `event`, which finds no room there, waits.
bool waits(const EventLane& lane, const EventParcel& event) {
  return event.timeout == kForever || (event.timeout > Millis{0} && !lane.stalled());
}

// Until its node first answers, a lane has no window, although the node is not behind. The lane then
// takes over as much as a window holds from publishers that do not wait.
bool keeps_until_open(const EventLane& lane, const EventParcel& event) {
  return !lane.window.session().exists() && !lane.stalled() &&
         lane.held + event.size() <= limits::kLaneWindowBytes;
}

// What is taken over from its publisher may have to be dropped.
bool may_hold(const EventParcel& event) { return event.timeout != kForever; }

// For wire::LaneHead.
std::uint64_t to_patience(Millis timeout) {
  return timeout > kPublishTimeout ? static_cast<std::uint64_t>(timeout.count()) : 0;
}

// How often lanes that somebody waits for are looked at.
constexpr Millis kLookEvery{20};

// One event and one frame: a lane that waits for a place among all frames can have one once so much
// is free.
constexpr std::size_t kAtOnce = 2 * limits::kFrameBytes;

constexpr std::size_t kSpareMost = 32;

constexpr Millis kAskEvery{10};  // whether all has arrived

[[gnu::noinline]] tl::unexpected<Error> too_large(const char* what, std::size_t size,
                                                  std::size_t limit) {
  return fail(Code::kInvalid, std::string("the event's ") + what + " of " + std::to_string(size) +
                                  " bytes is larger than the limit of " + std::to_string(limit));
}

// Both ends must know the session before an event can leave.
bool needs_period(const EventLane& lane) {
  return lane.open && (!lane.window.session().exists() || lane.window.period_needed() ||
                       lane.dropped != lane.told || lane.is_tally_due);
}

}  // namespace

EventSender::EventSender(const Self& self, LocalLoad local_load)
    : self_(self),
      router_(self.node),
      local_load_(std::move(local_load)),
      self_hex_(self.node.hex()),
      id_high_(event_id(self.node, self.life, 0).high()) {}

EventLane* EventSender::find(const NodeId& node) {
  const auto at = lanes_.find(node);
  return at == lanes_.end() ? nullptr : at->second.get();
}

bool EventSender::has_place(const EventLane& lane, std::size_t cost) const {
  return queued_ + cost <= limits::kEventQueueBytes ||
         lane.bytes() + cost <= limits::kEventQueueBytes / lanes_.size();
}

template <typename Add>
void EventSender::fill(EventLane& lane, Add&& add) {
  const auto before = lane.bytes();
  add();
  on_filled(lane, before);
}

void EventSender::on_filled(EventLane& lane, std::size_t bytes_before) {
  queued_ += lane.bytes() - bytes_before;
  beat_ = true;
  set_ready(lane);
}

void EventSender::set_ready(EventLane& lane) {
  if (lane.ready || lane.refused() || !lane.has_frame_to_send()) return;
  lane.ready = true;
  ready_.push_back(&lane);
}

void EventSender::set_due(EventLane& lane) {
  if (lane.due) return;
  lane.due = true;
  due_.push_back(&lane);
}

// The answer stands until the router changes, or another one is asked for.
const EventSender::Aim* EventSender::known_aim(std::string_view topic) {
  if (aims_changes_ != router_.changes()) {
    aims_changes_ = router_.changes();
    aims_.clear();
  }
  return aims_.find(topic);
}

[[gnu::noinline]] Result<const EventSender::Aim*> EventSender::new_aim(std::string_view topic, Scope scope) {
  if (auto valid = Topic::check(topic); !valid) return fail(std::move(valid.error()));
  std::string key(topic);
  if (scope.local || scope.delivered > 0) {  // under a name that no topic has
    key += {' ', static_cast<char>(scope.local), static_cast<char>(scope.delivered)};
    if (const Aim* known = known_aim(key)) return known;
  }
  std::vector<RouteCounter> tallied;
  auto route = router_.route(topic, scope, &tallied);
  if (!route) return fail(route.error());
  Aim aim{route->depth, route->local, {}, nullptr, std::move(tallied)};
  for (const auto& node : route->remotes) {
    aim.lanes.push_back(find(node));
    HEADRACE_CHECK(aim.lanes.back() != nullptr);
  }
  auto bytes = aim.lanes.capacity() * sizeof(EventLane*) + aim.tallied.capacity() * sizeof(RouteCounter);
  if (route->selective()) {
    bytes += route->reach(self_.node) * sizeof(Route::Wisher) + sizeof(Route);
    aim.selective = std::make_shared<const Route>(std::move(*route));
  }
  return &aims_.put(key, std::move(aim), bytes);
}

std::shared_ptr<const Route> EventSender::selective_route(std::string_view topic, Scope scope) {
  last_aim_ = nullptr;
  const Aim* aim = scope.local ? nullptr : known_aim(topic);
  if (aim == nullptr) aim = new_aim(topic, scope).value_or(nullptr);
  return aim != nullptr ? aim->selective : nullptr;
}

// What a member of a group has to do. Less than half its window says nothing: even who keeps up tells
// no more often than each quarter.
std::size_t EventSender::load(const NodeId& node) {
  if (node == self_.node) return local_load_();
  const EventLane& lane = *find(node);
  if (!lane.waiting.empty()) return SIZE_MAX;
  const auto load = lane.window.outstanding() + lane.bytes() + lane.held;
  return load > (lane.window.outstanding() + lane.window.room()) / 2 ? load : 0;
}

// The event as it stands, to each of them.
void EventSender::send(const wire::EventMessage& event, const std::vector<EventLane*>& lanes) {
  const auto cost = EventLane::cost(event);
  const bool in_pieces = EventLane::in_pieces(event);
  const bool large = event.payload.size() >= limits::kSharedPayloadBytes;
  wire::EncodedEvent encoded;
  for (EventLane* lane : lanes) {
    const bool shared = large && sends_reference(*lane);
    if (in_pieces || !lane->fits(event.topic, cost) || !has_place(*lane, cost)) {
      offered_.without_room.push_back({lane->node(), Bytes(event.extras)});
      continue;
    }
    lane->patience = patience_;
    fill(*lane, [&] { shared ? lane->add(event, *payload_) : lane->add(event, encoded); });
  }
}

[[gnu::noinline]] void EventSender::send_selected(wire::EventMessage& event, const Aim& aim) {
  const auto common = event.extras;
  wire::EventExtras extras;
  if (!common.empty()) decode_extras(common, extras);
  const auto id = EventId::from_halves(id_high_, event.seq);
  const SelectorInput input{event.params,         event.topic, self_hex_,     event.time,
                            event.payload.size(), id,          extras.headers};
  const auto load = [this](const NodeId& node) { return this->load(node); };
  const auto& chosen = choice_.choose(*aim.selective, self_.node, input, event.seq, load, extras.verdicts);
  for (const auto& [events, condition] : aim.tallied)
    *events += condition == RouteCounter::kAlways || choice_.holds(condition);
  offered_.destinations = static_cast<std::uint32_t>(chosen.size());
  offered_.local = false;
  same_.clear();
  for (const auto& [node, groups] : chosen) {
    extras.groups = groups;
    if (node == self_.node) {
      offered_.local = true;
      offered_.local_extras = own_extras_ = encode_extras(extras);
    } else if (groups.empty()) {
      same_.push_back(find(node));
    } else {
      const auto own = encode_extras(extras);
      event.extras = own;
      send(event, {find(node)});
      event.extras = common;
    }
  }
  send(event, same_);
}

[[gnu::flatten]] Result<const EventSender::Offered*> EventSender::offer(wire::EventMessage& event,
                                                                        Millis timeout, Scope scope,
                                                                        const PayloadCopy* payload) {
  if (event.params.size() > limits::kParamsBytes)
    return too_large("parameters", event.params.size(), limits::kParamsBytes);
  if (event.payload.size() > limits::kEventPayloadBytes)
    return too_large("payload", event.payload.size(), limits::kEventPayloadBytes);
  last_aim_ = scope.local || scope.delivered > 0 ? nullptr : known_aim(event.topic);
  if (last_aim_ == nullptr) {
    const auto made = new_aim(event.topic, scope);
    if (!made) return fail(made.error());
    last_aim_ = *made;
  }
  const Aim& aim = *last_aim_;
  patience_ = to_patience(timeout);
  payload_ = payload;
  event.seq = ++seq_;
  ++topics_.of(event.topic, aim.counters).published;
  event.depth = aim.depth;
  offered_.local = aim.local;
  offered_.destinations = static_cast<std::uint32_t>(aim.lanes.size() + (aim.local ? 1 : 0));
  offered_.without_room.clear();
  offered_.local_extras = event.extras;
  if (aim.selective) {
    send_selected(event, aim);
  } else {
    for (const RouteCounter& counter : aim.tallied) ++*counter.events;
    send(event, aim.lanes);
  }
  return &offered_;
}

void EventSender::place(const std::vector<NoRoom>& without_room,
                        const std::shared_ptr<EventParcel>& parcel, MonoTime now) {
  const auto cost = EventLane::cost(parcel->event);
  for (const auto& [node, extras] : without_room) {
    EventLane& lane = *find(node);
    set_due(lane);
    beat_ = true;
    if (EventLane::in_pieces(parcel->event) || lane.lines_up(parcel->event.topic)) {
      line_up(lane, {parcel, extras}, now);
      continue;
    }
    lane.window.admit(cost, now);
    const bool awaited = waits(lane, *parcel);
    if (!awaited && !(keeps_until_open(lane, *parcel) && hold(lane, *parcel))) {
      drop(lane, *parcel);
      continue;
    }
    if (!lane.waits()) waiting_.push_back(&lane);
    lane.waiting.push_back({parcel, extras, awaited});
    parcel->waiting += awaited;
  }
}

// For an event in pieces, or one behind such.
void EventSender::line_up(EventLane& lane, EventWaiting event, MonoTime now) {
  event.awaited = !may_hold(*event.parcel) || !hold(lane, *event.parcel);
  if (event.awaited && !waits(lane, *event.parcel)) return drop(lane, *event.parcel);
  event.parcel->waiting += event.awaited;
  if (!lane.waits()) waiting_.push_back(&lane);
  lane.line_up(std::move(event));
  promote(lane, now);
}

// Takes the event over from its publisher, if there is memory for it.
bool EventSender::hold(EventLane& lane, EventParcel& parcel) {
  const auto size = parcel.size();
  if (lane.silent() || lane.held + size > limits::kLaneBacklogBytes) return false;
  if (parcel.lanes == 0) {
    while (held_ + size > limits::kEventBacklogBytes) {
      if (!drop_stalled(lane)) return false;
    }
    held_ += size;
  }
  ++parcel.lanes;
  lane.held += size;
  return true;
}

// It waits no longer, whatever became of it.
void EventSender::settle(EventLane& lane, const EventWaiting& event) {
  auto& parcel = event.parcel;
  ++settled_;
  if (event.awaited) {
    --parcel->waiting;
    return;
  }
  lane.held -= parcel->size();
  if (--parcel->lanes > 0) return;
  held_ -= parcel->size();
  over_.push_back(parcel);
}

void EventSender::cancel(EventParcel& parcel, MonoTime now) {
  const auto lanes = waiting_;
  for (EventLane* lane : lanes) {
    const auto cancelled = [&](const EventWaiting& event) {
      return event.awaited && event.parcel.get() == &parcel;
    };
    if (std::erase_if(lane->waiting, cancelled) + lane->backlog().remove_if(cancelled) == 0) {
      continue;
    }
    --parcel.waiting;
    drop(*lane, parcel);
    promote(*lane, now);
  }
}

// Sends what lines up, as far as there is room.
void EventSender::advance(EventLane& lane, MonoTime now) {
  if (lane.backlog().empty()) return;
  lane.backlog().for_each([&](EventWaiting& event) {
    if (!event.awaited || !may_hold(*event.parcel) || !hold(lane, *event.parcel)) return;
    event.awaited = false;
    --event.parcel->waiting;
    ++settled_;
  });
  while (!lane.backlog().empty()) {
    if (!lane.admits_next(now) || !has_place(lane, lane.next_cost())) return set_due(lane);
    std::optional<EventWaiting> sent;
    lane.patience = to_patience(lane.backlog().next().parcel->timeout);
    fill(lane, [&] { sent = lane.add_next(); });
    if (sent) settle(lane, *sent);
  }
}

// Lets in what waits, as far as there is room.
void EventSender::promote(EventLane& lane, MonoTime now) {
  advance(lane, now);
  while (!lane.waiting.empty()) {
    const auto& [parcel, extras, awaited, sent] = lane.waiting.front();
    wire::EventMessage event = parcel->event;
    event.extras = extras;
    const auto cost = EventLane::cost(event);
    const bool admitted =
        lane.window.admit(cost + lane.reserved(), now) == ByteWindowSender::Admission::kSend;
    if (!admitted || !has_place(lane, cost)) {
      set_due(lane);
      return;
    }
    lane.patience = to_patience(parcel->timeout);
    fill(lane, [&] { lane.add(event, parcel->payload); });
    settle(lane, lane.waiting.front());
    lane.waiting.pop_front();
  }
  if (!lane.waits()) std::erase(waiting_, &lane);
}

void EventSender::promote_all(MonoTime now) {
  const auto lanes = waiting_;
  for (EventLane* lane : lanes) promote(*lane, now);
}

// Those whose publisher does not wait any longer for a node that stands still; what was taken over from
// publishers, too; or, as the node is gone, really all.
void EventSender::drop_waiting(EventLane& lane, Dropped which) {
  const auto dropped = [&](const EventWaiting& event) {
    const bool goes = event.awaited ? event.parcel->timeout != kForever
                                    : which != Dropped::kImpatient;
    if (!goes && which != Dropped::kAll) return false;
    settle(lane, event);
    drop(lane, *event.parcel);
    return true;
  };
  std::erase_if(lane.waiting, dropped);
  lane.backlog().remove_if(dropped);
  if (!lane.waits()) std::erase(waiting_, &lane);
}

// Of the nodes that do not move, the one that holds most makes room. False if there is none.
bool EventSender::drop_stalled(const EventLane& wanting) {
  EventLane* most = nullptr;
  for (EventLane* lane : waiting_) {
    if (!lane->stalled() || lane->held == 0 || lane == &wanting) continue;
    if (most == nullptr || lane->held > most->held) most = lane;
  }
  if (most != nullptr) drop_waiting(*most, Dropped::kHeld);
  return most != nullptr;
}

void EventSender::on_state(const NodeId& node, const wire::LaneState& state, MonoTime now,
                           bool pool_mapped) {
  EventLane* lane = find(node);
  if (lane == nullptr || !lane->open) return;
  const auto before = lane->window.session();
  const auto still = lane->window.still_since();
  const bool room = lane->window.on_state(state, now);
  if (lane->window.still_since() != still) lane->moved();
  if (lane->window.session() != before) ++opened_;
  if (before.exists() && lane->window.session() != before) {
    // The frames belong to a session that is over: nobody would take them.
    queued_ -= lane->bytes();
    count_dropped(*lane, {}, lane->clear());
    lane->ready = false;
    std::erase(ready_, lane);
    lane->loss_reports = 0;
    repeat_latest(*lane, 0);
    repeat_tally(*lane);
  }
  lane->on_released(now);
  if (lane->gathers()) fill(*lane, [&] { lane->stop_gathering(); });
  if (state.session == lane->window.session()) on_pool_answer(*lane, pool_mapped);
  send_tally(*lane, now);
  if (room && lane->waits()) promote(*lane, now);
}

std::optional<EventFrameOut> EventSender::take(MonoTime now) {
  if (ready_.empty()) return {};
  EventLane& lane = *ready_.front();
  ready_.pop_front();
  const auto before = lane.bytes();
  auto frame = lane.take();
  lane.events_sent += frame.events;
  queued_ -= before - lane.bytes();
  lane.ready = false;
  set_ready(lane);
  if (!waiting_.empty() && queued_ + kAtOnce > limits::kEventQueueBytes) {
    promote_all(now);
  }
  return frame;
}

void EventSender::put_back(EventFrameOut frame, MonoTime now) {
  EventLane& lane = *find(frame.to);
  lane.events_sent -= std::min<std::uint64_t>(lane.events_sent, frame.events);
  if (!lane.open) return count_lost({}, frame.events);
  queued_ += frame.bytes.size();
  lane.put_back(std::move(frame), now);
  if (lane.ready) std::erase(ready_, &lane);
  lane.ready = false;
}

void EventSender::add_spare(std::vector<Bytes> buffers) {
  for (auto& buffer : buffers) {
    if (spare_.size() >= kSpareMost) return;
    spare_.push_back(std::move(buffer));
  }
}

void EventSender::on_room(const NodeId& node) {
  EventLane* lane = find(node);
  if (lane == nullptr) return;
  lane->on_room();
  set_ready(*lane);
}

std::vector<std::pair<NodeId, Bytes>> EventSender::take_control() {
  std::vector<std::pair<NodeId, Bytes>> out;
  for (EventLane* lane : due_) {
    lane->due = false;
    collect(*lane, out);
  }
  due_.clear();
  return out;
}

void EventSender::collect(EventLane& lane, std::vector<std::pair<NodeId, Bytes>>& out) {
  auto mail = lane.window.collect();
  const auto& session = lane.window.session();
  if (!session.exists()) mail.query = wire::LaneQuery{session, lane.waits()};
  if (std::exchange(lane.tell, false) && !mail.query) mail.query = wire::LaneQuery{session};
  if (mail.query) {
    mail.query->dropped = lane.told = lane.dropped;
    Bytes message;
    wire::Writer writer(message);
    const bool offers = lane.offers_pool && !lane.shares && pool_offer_;
    writer.array(lane.loss_reports > 0 ? 4 : offers ? 3 : 2).u64(number(wire::Kind::kLaneQuery));
    encode(writer, *mail.query);
    if (offers) encode(writer, *pool_offer_);
    if (lane.loss_reports > 0) (offers ? writer : writer.nil()).u64(lane.loss_reports);
    out.emplace_back(lane.node(), std::move(message));
  }
  if (lane.gathers()) fill(lane, [&] { lane.stop_gathering(); });
  if (mail.mark) fill(lane, [&] { lane.add_mark(*mail.mark); });
}

void EventSender::tick(MonoTime now) {
  send_latest(now);
  end_absences(now);
  if (now >= period_at_) on_period(now);
  if (beat_ && period_at_ == kNever) period_at_ = now + kWindowPeriod;
  if (waiting_.empty() || now < look_at_) return;
  look_at_ = now + kLookEvery;
  const auto lanes = waiting_;
  for (EventLane* lane : lanes) {
    promote(*lane, now);  // whatever waits says so to the window
    lane->look(now);
    set_due(*lane);
    if (!lane->stalled()) continue;
    drop_waiting(*lane, lane->silent() ? Dropped::kHeld : Dropped::kImpatient);
  }
}

bool EventSender::all_arrived(MonoTime now) {
  const bool ask = now - asked_at_ >= kAskEvery;
  if (ask) asked_at_ = now;
  bool all = true;
  for (const auto& [node, lane] : lanes_) {
    lane->tally_at = {};
    lane->is_tally_due |= ask;  // Nothing else would bring the counts of paused interests.
    if (lane->open && !lane->waits()) send_tally(*lane, now);
    if (!lane->is_unconfirmed()) continue;
    lane->window.wait(now);
    if (lane->window.stalled(now)) continue;
    all = false;
    if (!ask) continue;
    lane->window.ask_again();
    set_due(*lane);
  }
  return all;
}

void EventSender::on_period(MonoTime now) {
  period_at_ = now + kWindowPeriod;
  beat_ = false;
  for (const auto& [node, lane] : lanes_) {
    if (!needs_period(*lane)) continue;
    lane->window.on_period();
    send_tally(*lane, now);
    lane->tell |= lane->dropped != lane->told;  // An offer of the pool may be waiting.
    set_due(*lane);
    beat_ = true;
  }
  if (!beat_) period_at_ = kNever;
}

MonoTime EventSender::next_timer() const {
  const auto at =
      std::min({beat_ && period_at_ == kNever ? MonoTime::min() : period_at_, next_latest_timer(),
                absent_.empty() ? kNever : absent_.front().until});
  return waiting_.empty() ? at : std::min(at, look_at_);
}

}  // namespace headrace
