#include "core/event/event_intake.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/base/timers/events.h"
#include "core/event/event_id.h"
#include "core/wire/event.h"
#include "core/wire/event_extras.h"
#include "core/wire/kinds.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

constexpr Millis kResumeEvery{10};  // while a queue that holds back may stop moving
// Then others get their turn: some milliseconds.
constexpr std::size_t kBatchesPerTurn = 1024;
constexpr std::size_t kExpectAtMost = 512;
constexpr Millis kCountEvery{1'000};  // those who send
constexpr Millis kRepeatLossesEvery{1'000};
constexpr std::size_t kSpareBatches = 16;
constexpr std::size_t kFieldsMax = 64;  // of a message
constexpr std::size_t kBlobFields = 5;

}  // namespace

EventIntake::Source::Source(const NodeId& id, Incarnation self, std::uint64_t sessions)
    : node(id),
      window(self, limits::kLaneWindowBytes, sessions),
      blobs(limits::kPayloadsAtOnce, limits::kAssembledBytes) {}

void EventIntake::restart(Incarnation self) {
  lost_before_ = lost_bytes();
  held_back_.clear();
  watched_.clear();
  control_.clear();
  for (const auto& [node, source] : sources_) misses_.forget(node);
  sources_.clear();
  sessions_ = 0;
  self_ = self;
}

Result<LocalRegistrations::Changed> EventIntake::add(LocalRegistration registration) {
  Taker taker(registration);
  const auto id = registration.id;
  auto changed = registrations_.add(std::move(registration));
  if (!changed) return changed;
  Taker& added = takers_.emplace(id, std::move(taker)).first->second;
  added.arrivals = &misses_.add(*registrations_.find(id), registrations_.interest(id).id, added.use.missed);
  registrations_changed();
  return changed;
}

Result<LocalRegistrations::Changed> EventIntake::remove(RegistrationId id) {
  const auto at = takers_.find(id);
  const bool spent = at != takers_.end() && at->second.spent;
  auto changed = spent ? LocalRegistrations::Changed() : registrations_.remove(id);
  if (!changed) return changed;
  waiting_ -= at->second.queue.charge();
  misses_.remove(id);
  slow_.forget(id);
  takers_.erase(at);
  std::erase(runnable_, id);
  registrations_changed();
  return changed;
}

void EventIntake::registrations_changed() {
  audiences_.clear();
  for (const auto& [node, source] : sources_) source->told_gone.clear();
}

const EventIntake::Use* EventIntake::use(RegistrationId id) const {
  const auto at = takers_.find(id);
  return at == takers_.end() ? nullptr : &at->second.use;
}

const EventIntake::Audience& EventIntake::audience(std::string_view topic, unsigned depth) {
  static const Audience nobody;
  if (const auto* known = audiences_.find(topic); known != nullptr && known->depth == depth) {
    return *known;
  }
  const auto ids = registrations_.offered(topic, depth);
  if (!ids) return nobody;
  Audience audience{depth};
  for (const auto id : *ids) audience.takers.push_back(&takers_.at(id));
  audience.simple = std::all_of(audience.takers.begin(), audience.takers.end(),
                                [](const Taker* taker) { return taker->simple(); });
  const auto bytes = audience.takers.capacity() * sizeof(Taker*);
  return audiences_.put(topic, std::move(audience), bytes);
}

// Which of those that are offered the event act on it.
void EventIntake::evaluate(const Audience& audience, const EventOrigin& origin,
                           const wire::EventMessage& event, MonoTime now) {
  if (origin.node != publisher_ || publisher_hex_.empty()) {
    publisher_ = origin.node;
    publisher_hex_ = origin.node.hex();
  }
  wire::EventExtras extras;
  if (!event.extras.empty()) decode_extras(event.extras, extras);
  const auto id = event_id(origin.node, origin.life, event.seq);
  input_ = {event.params,         event.topic, publisher_hex_, event.time,
            event.payload.size(), id,          extras.headers};
  acting_.clear();
  for (Taker* taker : audience.takers) {
    if (extras.is_of_client && taker->latest) taker->latest->note_of_client(event.topic, event.time);
    if (taker->group.empty() && taker->evaluator.acts(input_, now)) acting_.push_back(taker);
  }
  for (const auto group : extras.groups) {
    Taker* best = nullptr;
    for (Taker* taker : audience.takers) {
      if (taker->group != group || !taker->evaluator.acts(input_, now)) continue;
      const auto work = [](const Taker& one) { return std::pair(one.queue.charge(), one.use.taken); };
      if (best == nullptr || work(*taker) < work(*best)) best = taker;
    }
    if (best != nullptr) acting_.push_back(best);
  }
}

// An evaluation of each that was offered the event is over.
void EventIntake::count(const Audience& audience, MonoTime now) {
  std::vector<RegistrationId> spent;
  for (Taker* taker : audience.takers) {
    taker->evaluator.took(input_, now);
    if (taker->latest) taker->latest->note(input_.topic, input_.id);
    if (taker->use.left && --*taker->use.left == 0) spent.push_back(taker->queue.id());
  }
  for (const auto id : spent) spend(id);
}

// It is offered nothing more; what waits for its callbacks is still delivered.
void EventIntake::spend(RegistrationId id) {
  takers_.at(id).spent = true;
  misses_.remove(id);
  if (const auto changed = *registrations_.remove(id)) changes_.push_back(*changed);
  registrations_changed();
  end_if_over(id);
}

void EventIntake::end_if_over(RegistrationId id) {
  const auto at = takers_.find(id);
  if (!at->second.spent || at->second.queue.charge() > 0) return;
  std::erase(runnable_, id);
  slow_.forget(id);
  takers_.erase(at);
  over_.push_back(id);
}

EventIntake::Placed EventIntake::place(const EventOrigin& origin, const wire::EventMessage& event,
                                       Millis timeout, MonoTime now) {
  patience_ = timeout == Millis{0}
                  ? Nanos{-1}
                  : to_patience(static_cast<std::uint64_t>(std::max(timeout, kPublishTimeout).count()));
  return event.extras.empty() ? place(audience(event.topic, event.depth), origin, event, 0, now)
                              : place_special(origin, event, 0, now);
}

EventIntake::Placed EventIntake::place(const Audience& audience, const EventOrigin& origin,
                                       const wire::EventMessage& event, std::size_t left,
                                       MonoTime now) {
  if (audience.takers.empty()) return Placed::kUnwanted;
  if (!audience.simple) evaluate(audience, origin, event, now);
  const auto& acting = audience.simple ? audience.takers : acting_;
  const auto dropped_before = counts_.dropped;
  const auto placed = push(acting, origin, event, left, now);
  if (placed == Placed::kNoRoom) return placed;
  EventCounts& counted = topics_.of(event.topic, audience.counters);
  counted.delivered += acting.size();
  // An older event that gave way counts under this topic, in place of the new event's delivery.
  if (const auto dropped = counts_.dropped - dropped_before; dropped > 0) {
    counted.dropped += dropped;
    counted.delivered -= std::min<std::uint64_t>(dropped, acting.size());
  }
  for (Taker* taker : audience.takers) {
    ++taker->use.offered;
    if (!taker->counts_selected && !origin.catches_up && (audience.simple || taker->evaluator.may_be_counted(input_)))
      taker->arrivals->note(origin.node, origin.life, event.seq);
  }
  if (audience.simple) return placed;
  for (Taker* taker : acting) {
    if (!origin.catches_up) taker->arrivals->note(origin.node, origin.life, event.seq);
  }
  count(audience, now);
  return placed;
}

// Into the queues of those that act on it. kNoRoom: into none.
EventIntake::Placed EventIntake::push(const std::vector<Taker*>& takers, const EventOrigin& origin,
                                      const wire::EventMessage& event, std::size_t left,
                                      MonoTime now) {
  // Most events are for one registration, and follow another one of their frame there.
  if (takers.size() == 1 && takers.front()->queue.join(origin, event)) {
    ++takers.front()->use.taken;
    waiting_ += RegistrationQueue::kJoinedBytes;
    return Placed::kTaken;
  }
  for (Taker* taker : takers) {
    auto& queue = taker->queue;
    const bool full = queue.holds_back() && !origin.catches_up && !queue.fits(origin, event);
    if (full && queue.time_left(progress_(queue.id()).ended, now) <= patience_) {
      return Placed::kNoRoom;
    }
  }
  // A short header, such as the type of a channel, usually travels only once in a frame.
  constexpr std::size_t kRepeatedExtrasBytes = 64;
  const auto each = wire::encoded_bound(event) - std::min(event.extras.size(), kRepeatedExtrasBytes);
  const auto expect = std::min(left / each + 1, kExpectAtMost);
  auto placed = Placed::kTaken;
  for (Taker* taker : takers) {
    auto& queue = taker->queue;
    if ((queue.holds_back() || origin.catches_up) && !queue.fits(origin, event)) {
      if (!origin.catches_up) count_dropped(*taker, 1);
      if (taker->latest) {
        taker->latest->on_refused(origin.node, event_id(origin.node, origin.life, event.seq));
        collect_losses(*taker);
      }
      placed = Placed::kDropped;
      continue;
    }
    ++taker->use.taken;
    if (!queue.joins(origin)) ++begun_;
    waiting_ -= queue.charge();
    count_dropped(*taker, taker->latest && !queue.holds_back() ? push_latest(*taker, origin, event)
                                                                : queue.push(origin, event, expect, spare_));
    waiting_ += queue.charge();
    if (queue.scheduled) continue;
    queue.scheduled = true;
    runnable_.push_back(queue.id());
  }
  return placed;
}

void EventIntake::count_dropped(Taker& taker, std::uint64_t events) {
  if (events == 0) return;
  taker.use.dropped += events;
  counts_.dropped += events;
  slow_.dropped(taker.queue.id(), events);
  misses_.on_dropped(taker.queue.id(), events);
}

std::vector<SlowWatch<RegistrationId>::News> EventIntake::take_slow(MonoTime now) {
  return slow_.take(now, [this](RegistrationId id) { return takers_.at(id).queue.roomy(); });
}

std::vector<SlowWatch<NodeId>::News> EventIntake::take_missed(MonoTime now) {
  return missed_.take(now, [](const NodeId&) { return true; });
}

EventIntake::Source& EventIntake::source(const NodeId& node, Incarnation life) {
  if (sources_.size() >= limits::kMembers && !sources_.contains(node)) forget_gone(true);
  auto& source = sources_[node];
  if (!source) source = std::make_unique<Source>(node, self_, sessions_);
  source->member = true;
  source->forgotten = false;
  if (life > source->life) {
    source->life = life;
    source->told_gone.clear();
    source->missed = 0;
    source->clock_by_requests.reset();
    source->offer.reset();
    source->offer_failed = false;
    source->pool.reset();
    drop_unfinished(*source);
  }
  return *source;
}

void EventIntake::watch(Source& source) {
  touched_ = true;
  if (source.watched) return;
  source.watched = true;
  watched_.push_back(&source);
}

void EventIntake::on_frame(const NodeId& from, Incarnation life, const wire::EventFrame& frame,
                           const std::shared_ptr<const void>& hold, const Now& now) {
  Source& source = this->source(from, life);
  source.clock.reset();
  if (now.wall != WallTime{}) source.clock = now.wall.time_since_epoch() - now.mono.time_since_epoch();
  watch(source);
  source.frame_at = now.mono;
  auto head = frame.lane;
  for (const auto& reference : frame.references)
    head.size += std::min<std::uint64_t>(reference.block.size, limits::kSharedWindowBytes);
  if (!source.window.on_frame(life, head)) return;
  if (refuses_) return source.window.release(head.size);
  if (source.offer_failed) retry_pool(source, now.mono);
  senders_ += !std::exchange(source.sends, true);
  source.pending.push_back({{from, life, hold, frame.events.size()}, frame.events});
  if (frame.lane.patience != 0) {
    source.pending.back().patience = to_patience(frame.lane.patience);
  }
  if (!frame.references.empty()) hold_shared(source, source.pending.back(), frame.references);
  if (source.pending.size() == 1) take_in(source, now.mono);
}

void EventIntake::on_mark(const NodeId& from, Incarnation life, const wire::LaneMark& mark) {
  Source& source = this->source(from, life);
  source.window.on_mark(life, mark);
  watch(source);
}

void EventIntake::on_query(const NodeId& from, Incarnation life, const wire::LaneQuery& query, MonoTime now,
                           const std::optional<wire::PoolOffer>& offer, std::uint64_t loss_reports) {
  Source& source = this->source(from, life);
  if (life == source.life && loss_reports == source.losses.number) source.loss_repeats = 0;
  source.window.on_query(life, query);
  // The sender still waits for a frame to arrive, which may hold the next piece.
  if (now >= source.frame_at + kLaneStall) source.piece_at = now;
  if (offer && life == source.life && !source.pool) {
    if (source.offer != offer) source.offer_failed = false;
    source.offer = offer;
    open_pool(source);
  }
  if (life == source.life && query.dropped > source.missed) {
    const auto more = query.dropped - std::exchange(source.missed, query.dropped);
    counts_.missed += more;
    missed_.dropped(from, more);
  }
  watch(source);
}

// Takes in what is pending, in order, until there is no room.
void EventIntake::take_in(Source& source, MonoTime now) {
  while (!source.pending.empty()) {
    Pending& pending = source.pending.front();
    const auto before = pending.bytes();
    const bool all = take_in(source, pending, now);
    source.window.release(all ? before : before - pending.bytes());
    if (!all) {
      if (std::find(held_back_.begin(), held_back_.end(), &source) == held_back_.end()) {
        held_back_.push_back(&source);
      }
      const auto at = begun_ < kBatchesPerTurn ? now + kResumeEvery : now;
      resume_at_ = std::min(resume_at_, at);
      return;
    }
    source.pending.pop_front();
  }
}

// False if there is no room for the next event, or no time.
bool EventIntake::take_in(Source& source, Pending& pending, MonoTime now) {
  patience_ = pending.patience;
  wire::EventMessage event;  // one for all: to clear it takes half as long as to decode it
  while (!pending.rest.empty()) {
    if (begun_ >= kBatchesPerTurn) return false;
    wire::Reader in(pending.rest);
    const auto fields = in.array(kFieldsMax);
    const auto kind = in.u64();
    const bool is_next = kind == number(wire::Kind::kNextEvent);
    const bool is_event = is_next || kind == number(wire::Kind::kEvent);
    if (is_next) {
      decode_next(in, fields, pending.previous, event);
    } else if (is_event) {
      decode(in, fields, event);
    } else {
      std::size_t known = 1;
      if (kind == number(wire::Kind::kBlob)) {
        known = kBlobFields;
        wire::BlobPiece piece;
        if (decode(in, piece)) take_piece(source, piece, now);
      } else if (kind == number(wire::Kind::kTally) && fields >= wire::Tally::kFields) {
        known = wire::Tally::kFields;
        if (wire::Tally tally; decode(in, tally)) misses_.on_tally(pending.origin.node, pending.origin.life, tally);
      }
      if (fields < known) in.fail();
      for (auto i = known; i < fields && in.ok(); ++i) in.skip();
    }
    if (!in.ok()) {
      ++counts_.malformed;
      pending.rest = {};
      return true;
    }
    if (is_event) {
      const bool taken = event.blob == 0
                             ? take_event(source, pending.origin, event, in.rest().size(), now)
                         : !pending.shared.empty() && pending.shared.back().blob == event.blob
                             ? take_shared(source, pending, event, now)
                             : take_whole(source, pending.origin, event, now);
      if (!taken) return false;
      pending.previous = wire::PreviousEvent::of(event);
    }
    pending.rest = in.rest();
  }
  return true;
}

// False if there is no room for it.
bool EventIntake::take_event(Source& source, const EventOrigin& origin,
                             const wire::EventMessage& event, std::size_t left, MonoTime now) {
  const bool special = !event.extras.empty() && !wire::has_only_headers(event.extras);
  if (special && take_answer(origin, event)) return true;
  const auto placed = special ? place_special(origin, event, left, now)
                              : place(audience(event.topic, event.depth), origin, event, left, now);
  if (placed == Placed::kNoRoom) return false;
  ++counts_.received;
  if (placed == Placed::kUnwanted) answer_gone(source, event);
  return true;
}

void EventIntake::answer_gone(Source& source, const wire::EventMessage& event) {
  ++counts_.unwanted;
  auto& told = source.told_gone;
  if (told.size() >= limits::kGoneTold) told.clear();
  if (!told.emplace(event.topic).second) return;
  Bytes message;
  encode(message, wire::EventGone{event.topic, event.depth, registrations_.version()});
  control_.emplace_back(source.node, std::move(message));
}

void EventIntake::set_is_member(const NodeId& node, bool is_member) {
  const auto at = sources_.find(node);
  if (at == sources_.end()) return;
  at->second->member = is_member;
  if (!is_member) at->second->pool.reset();
}

// A source that still holds events back goes with a later call.
void EventIntake::forget_member(const NodeId& node) {
  const auto at = sources_.find(node);
  if (at == sources_.end()) return;
  at->second->forgotten = true;
  forget_gone(false);
}

// Those of which nothing is held back: all, or the forgotten ones. Later sessions get higher numbers,
// so that no frame of an earlier one passes for theirs.
void EventIntake::forget_gone(bool all) {
  const auto goes = [all](const Source* source) { return source->gone() && (all || source->forgotten); };
  std::erase_if(watched_, goes);
  std::erase_if(sources_, [&](const auto& entry) {
    const Source& source = *entry.second;
    if (!goes(&source)) return false;
    sessions_ = std::max(sessions_, source.window.session().counter);
    lost_before_ += source.window.lost();
    misses_.forget(source.node);
    return true;
  });
}

std::optional<EventBatch> EventIntake::take(RegistrationId id) {
  const auto at = takers_.find(id);
  if (at == takers_.end()) return {};
  RegistrationQueue& queue = at->second.queue;
  if (queue.empty()) {
    queue.scheduled = false;
    return {};
  }
  return queue.take();
}

bool EventIntake::finish(RegistrationId id, EventBatch batch) {
  const auto at = takers_.find(id);
  if (at == takers_.end()) return true;
  RegistrationQueue& queue = at->second.queue;
  queue.finish(batch);
  waiting_ -= batch.charge;
  if (spare_.size() < kSpareBatches && batch.events.capacity() <= 2 * kExpectAtMost) {
    batch.events.clear();
    spare_.push_back(std::move(batch.events));
  }
  const bool room = queue.roomy();
  if (at->second.latest) collect_losses(at->second);
  end_if_over(id);
  return room;
}

void EventIntake::put_back(RegistrationId id, EventBatch batch) {
  const auto at = takers_.find(id);
  if (at != takers_.end()) at->second.queue.put_back(std::move(batch));
}

bool EventIntake::idle() const {
  return held_back_.empty() && waiting_ == 0;
}

void EventIntake::resume(MonoTime now) {
  resume_at_ = kNever;
  if (now >= idle_at_) drop_idle(now);
  const auto sources = std::exchange(held_back_, {});
  for (Source* source : sources) {
    source->window.on_progress();  // what holds it back is moving, or else it does not any more
    watch(*source);
    take_in(*source, now);
  }
}

// Those who send events share what may be under way to this node. Who does not yet may begin with his share
// among all.
void EventIntake::resize(Source& source, MonoTime now) {
  if (now - counted_at_ > kCountEvery) {
    counted_at_ = now;
    senders_before_ = std::exchange(senders_, 0);
    for (const auto& [node, other] : sources_) other->sends = false;
  }
  const auto senders = std::max<std::size_t>({senders_, senders_before_, 1});
  const auto sharing = source.sends ? senders : sources_.size();
  source.window.resize(std::clamp<std::uint64_t>(limits::kLaneWindowsBytes / sharing,
                                                 limits::kChunkBytes, limits::kLaneWindowBytes));
}

std::vector<std::pair<NodeId, Bytes>> EventIntake::take_control(MonoTime now) {
  report_losses();
  touched_ = false;
  begun_ = 0;
  auto out = std::exchange(control_, {});
  std::erase_if(watched_, [&](Source* source) {
    resize(*source, now);
    if (source->loss_repeats > 0 && now >= source->repeat_losses_at) {
      --source->loss_repeats;
      source->repeat_losses_at = now + kRepeatLossesEvery;
      source->window.report();
    }
    if (const auto state = source->window.collect(now)) {
      Bytes message;
      wire::Writer writer(message);
      const auto losses = source->loss_repeats > 0 ? source->losses : wire::LossReport{};
      writer.array(losses.number > 0 ? 5 : source->pool ? 3 : 2).u64(number(wire::Kind::kLaneState));
      encode(writer, *state);
      if (source->pool || losses.number > 0) writer.boolean(source->pool != nullptr);
      if (losses.number > 0) writer.u64(losses.number).u64(losses.from);
      out.emplace_back(source->node, std::move(message));
    }
    source->watched = source->window.wake_at() != kNever || source->loss_repeats > 0;
    return !source->watched;
  });
  return out;
}

MonoTime EventIntake::next_timer() const {
  auto at = std::min(resume_at_, idle_at_);
  for (const Source* source : watched_)
    at = std::min({at, source->window.wake_at(), source->loss_repeats > 0 ? source->repeat_losses_at : kNever});
  return at;
}

std::uint64_t EventIntake::lost_bytes() const {
  auto lost = lost_before_;
  for (const auto& [node, source] : sources_) lost += source->window.lost();
  return lost;
}

void EventIntake::metrics(MetricList& out) const {
  out.counter("headrace_events_received_total", counts_.received,
              "Events that arrived from other nodes.");
  out.counter("headrace_events_shared_total", counts_.shared,
              "Events whose payload arrived through shared memory.");
  out.counter("headrace_events_queue_dropped_total", counts_.dropped,
              "Copies of events that a registration's full buffer dropped.");
  out.counter("headrace_events_missed_total", counts_.missed,
              "Events that other nodes dropped because this node had no room.");
  out.counter("headrace_events_unwanted_total", counts_.unwanted,
              "Events that arrived and matched no registration.");
  out.counter("headrace_events_malformed_total", counts_.malformed,
              "Events and event frames that could not be decoded.");
  out.counter("headrace_event_payloads_lost_total", counts_.lost,
              "Large events that arrived incompletely.");
  out.counter("headrace_event_lost_bytes_total", lost_bytes(),
              "Bytes of events that were sent to this node and never arrived.");
}

}  // namespace headrace
