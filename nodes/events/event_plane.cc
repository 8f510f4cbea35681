#include "nodes/events/event_plane.h"

#include <algorithm>

#include "core/base/timers/events.h"
#include "core/base/utf8.h"
#include "core/wire/event_extras.h"
#include "headrace/topic.h"
#include "nodes/events/answering.h"
#include "nodes/shared_memory/node_pool.h"
#include "nodes/threads/interrupt.h"
#include "nodes/threads/poll.h"

namespace headrace::runtime {
namespace {

// See EventPlane::keep_pace().
constexpr std::size_t kAheadBytes = 2 << 20;
constexpr Millis kLongestPacing{1};

[[gnu::cold, gnu::noinline]] tl::unexpected<Error> closed() {
  return fail(Code::kClosed, "the node is closed");
}

// A timeout of many years counts as kForever.
Millis known(Millis timeout) {
  return deadline_after(MonoTime{}, timeout) == kNever ? kForever : timeout;
}

}  // namespace

EventPlane::EventPlane(EventPlaneConfig config, EventPlaneHooks hooks)
    : config_(config),
      hooks_(std::move(hooks)),
      pool_(config.shared_memory
                ? std::make_unique<NodePool>(config.self, config.sealed_pool, config.pool_bytes)
                : nullptr),
      machine_({config.self, config.incarnation, config.cluster},
               [this](RegistrationId id) HEADRACE_REQUIRES(mutex_) { return progress(id); }),
      back_(std::make_shared<ReplyPath>(*this)) {
  machine_.use_shared_memory(pool_.get());
}

EventPlane::~EventPlane() = default;

// Whether the loop is asleep although it has work. The caller wakes the loop after unlocking.
bool EventPlane::must_wake() {
  return asleep_ && machine_.has_work() && std::exchange(asleep_, false);
}

// Wakes the threads that wait for room or for a registration, if the state machine has changed.
void EventPlane::tell_changes() {
  const auto changes = machine_.changes();
  if (changes == told_changes_) return;
  told_changes_ = changes;
  if (waiting_ > 0) room_.notify_all();
}

// Unlocks after an input, and acts on the state machine's output.
void EventPlane::leave(Lock& lock) {
  if (machine_.has_output()) {
    auto output = machine_.take_output(hooks_.mono());
    return leave(lock, output);
  }
  tell_changes();
  leave_sent(lock);
}

void EventPlane::leave(Lock& lock, EventMachine::Output& output) {
  for (const auto id : output.ended) {
    if (auto at = runners_.extract(id)) hooks_.part_with(std::move(at.mapped()));
  }
  std::vector<std::pair<OnLoss, std::uint64_t>> losses;
  for (const auto& [id, events] : output.losses) {
    if (const auto at = runners_.find(id); at != runners_.end())
      losses.emplace_back(at->second->client.on_loss, events);
  }
  hears_jobs_.store(machine_.hears_jobs(), std::memory_order_relaxed);
  tell_changes();
  const bool wake = must_wake();
  lock.unlock(mutex_);
  for (const auto id : output.runnable) hooks_.schedule(id);
  if (wake) hooks_.wake();
  for (auto& one : output.publishes) one.done(std::move(one.published));
  for (auto& one : output.requests) one.done(std::move(one.answers));
  for (const auto& [on_loss, events] : losses) on_loss(events);
  if (output.advert) hooks_.registrations_changed(std::move(*output.advert));
  for (auto& [node, message] : output.control) hooks_.send_control(node, std::move(message));
}

// Like leave(), for an input that can only have changed the send buffers to other nodes.
void EventPlane::leave_sent(Lock& lock) {
  const bool wake = must_wake();
  lock.unlock(mutex_);
  if (wake) hooks_.wake();
}

Result<const EventPlane::Offered*> EventPlane::offer(wire::EventMessage& event, const Copy& copy,
                                                     Millis timeout, const EventOptions& options) {
  event.time = hooks_.wall();
  auto offered = is_shut() ? closed() : machine_.offer(event, timeout, {0, options.local}, &copy);
  if (options.retain && offered) machine_.retain(event, copy, options.holder);
  return offered;
}

// Prepared before locking, to keep the critical section short. Most events need neither field.
EventPlane::Prepared EventPlane::prepare(std::string_view topic, BytesView payload,
                                         const EventOptions& options, BytesView verdicts) {
  return {wire::encode_extras({.headers = options.headers,
                               .verdicts = verdicts,
                               .is_of_client = options.is_of_client && options.retain}),
          prepare_payload(topic, payload, options)};
}

[[gnu::noinline]] Bytes EventPlane::verdicts(std::string_view topic, BytesView params,
                                             BytesView payload, const EventOptions& options) {
  if (!evaluators_.any()) return {};
  Lock lock(mutex_);
  const auto route = machine_.selective_route(topic, {0, options.local});
  const auto time = hooks_.wall();
  lock.unlock();
  if (!route || std::ranges::none_of(route->conditions,
                                     [](const auto& one) { return one.question != nullptr; }))
    return {};
  const auto self = config_.self.hex();
  return evaluators_.verdicts(*route, config_.self,
                              {params, topic, self, time, payload.size(), {}, options.headers},
                              payload);
}

Result<Published> EventPlane::publish(std::string_view topic, BytesView params, BytesView payload,
                                      Millis timeout, const EventOptions& options) {
  const auto send = [&](BytesView extras, const Copy& copy) {
    wire::EventMessage event{0, {}, topic, 0, params, payload, 0, extras};
    return publish(event, copy, timeout, options);
  };
  const bool is_encoded = options.headers.empty() || !options.extras.empty();
  if (is_encoded && payload.size() < limits::kSharedPayloadBytes && !evaluators_.any())
    return send(options.extras, {});
  const auto [extras, copy] =
      prepare(topic, payload, options, verdicts(topic, params, payload, options));
  return send(extras, copy);
}

// The hot path is inlined into one function. Rare cases are calls.
[[gnu::flatten]] Result<Published> EventPlane::publish(wire::EventMessage& event, const Copy& copy,
                                                       Millis timeout,
                                                       const EventOptions& options) {
  Lock lock(mutex_);
  const auto found = offer(event, copy, timeout, options);
  if (!found) return fail(found.error());
  const auto& offered = **found;
  auto result = machine_.published(event, offered);
  if (!offered.local && offered.without_room.empty()) {
    leave_sent(lock);
    return result;
  }
  const auto dropped = deliver(lock, event, offered, copy, timeout);
  if (!dropped) return fail(dropped.error());
  result.dropped = *dropped;
  if (EventLane::in_pieces(event) && timeout > kLongestPacing) keep_pace(event.payload.size());
  return result;
}

// The node has taken the event over, so this pause cannot lose the event. A publisher that ran far
// ahead of a fast link would copy into new pages and out of the processor's cache, at half the speed.
[[gnu::noinline]] void EventPlane::keep_pace(std::size_t payload_bytes) {
  Lock lock(mutex_);
  const auto has_caught_up = [&]() HEADRACE_REQUIRES(mutex_) {
    return closed_ ||
           !machine_.sender().is_ahead_of_fast_lane(payload_bytes + kAheadBytes, hooks_.mono());
  };
  ++waiting_;
  wait_until(room_, lock.native(), mono_now() + kLongestPacing, has_caught_up);
  --waiting_;
}

// Waits for the destinations that had no room. Returns how many did not get the event.
[[gnu::noinline]] Result<std::uint32_t> EventPlane::deliver(Lock& lock,
                                                            const wire::EventMessage& event,
                                                            const Offered& offered,
                                                            const Copy& payload, Millis timeout) {
  const auto parcel = machine_.place(event, offered, payload, known(timeout), hooks_.mono());
  if (parcel->waiting > 0) {
    ++waiting_;
    const auto deadline = deadline_after(mono_now(), timeout);
    leave(lock);
    lock.lock(mutex_);
    wait_until(room_, lock.native(), deadline,
               [&]() HEADRACE_REQUIRES(mutex_) { return parcel->waiting == 0 || closed_; });
    --waiting_;
    if (parcel->waiting > 0) machine_.cancel(*parcel, hooks_.mono());
    if (closed_) {
      lock.unlock(mutex_);
      return closed();
    }
  }
  const auto dropped = parcel->dropped;
  leave(lock);
  return dropped;
}

Result<Published> EventPlane::start_publish(std::string_view topic, BytesView params,
                                            BytesView payload, Millis patience,
                                            std::shared_ptr<WaitingPublish>& waiting,
                                            const EventOptions& options, BytesView verdicts) {
  const auto [extras, copy] = prepare(topic, payload, options, verdicts);
  wire::EventMessage event{0, {}, topic, 0, params, payload, 0, extras};
  Lock lock(mutex_);
  const auto found = offer(event, copy, patience, options);
  if (!found) return fail(found.error());
  const auto& offered = **found;
  auto result = machine_.published(event, offered);
  if (offered.local || !offered.without_room.empty()) {
    const auto now = hooks_.mono();
    auto parcel = machine_.place(event, offered, copy, known(patience), now);
    result.dropped = parcel->dropped;
    if (parcel->waiting > 0) {
      waiting = std::make_shared<WaitingPublish>(parcel);
      machine_.wait(
          {std::move(parcel), deadline_after(now, patience), result,
           [waiting](const Result<Published>& published) { waiting->settle(published); }});
      machine_.wake_sender();
    }
  }
  leave(lock);
  return result;
}

void EventPlane::withdraw(const WaitingPublish& waiting) {
  Lock lock(mutex_);
  if (const auto parcel = waiting.parcel(); parcel && parcel->waiting > 0) {
    machine_.cancel(*parcel, hooks_.mono());
    machine_.wake_sender();
  }
  leave(lock);
}

void EventPlane::publish_async(std::string_view topic, BytesView params, BytesView payload,
                               Millis patience, Done done, const EventOptions& options) {
  std::shared_ptr<WaitingPublish> waiting;
  auto result = start_publish(topic, params, payload, patience, waiting, options);
  if (waiting) return waiting->then(std::move(done));
  done(std::move(result));
}

void EventPlane::publish_system(std::string_view topic, BytesView params) {
  Lock lock(mutex_);
  if (closed_) return;
  machine_.publish_system(topic, params, {hooks_.mono(), hooks_.wall()});
  leave(lock);
}

void EventPlane::on_stored(const EventRow& event, std::optional<unsigned> depth) {
  Lock lock(mutex_);
  if (closed_) return;
  machine_.on_stored(event, depth, hooks_.mono());
  leave(lock);
}

bool EventPlane::has_listener(const EventRow& event) {
  const Lock lock(mutex_);
  return !closed_ && machine_.match_count(event.topic, {0, event.has(EventRow::kLocal)}) > 0;
}

std::size_t EventPlane::match_count(std::string_view topic) {
  const Lock lock(mutex_);
  return machine_.match_count(topic);
}

bool EventPlane::expects_listeners(std::string_view topic) {
  const Lock lock(mutex_);
  return !closed_ && (!knows_cluster_ || machine_.sender().listeners(topic).opening > 0);
}

Result<void> EventPlane::wait_listener(std::string_view topic, Millis timeout) {
  if (auto valid = Topic::check(topic); !valid) return valid;
  const auto deadline = deadline_after(mono_now(), timeout);
  EventSender::Listeners listeners;
  Lock lock(mutex_);
  ++waiting_;
  wait_until(room_, lock.native(), deadline, [&]() HEADRACE_REQUIRES(mutex_) {
    listeners = machine_.sender().listeners(topic);
    return closed_ || listeners.open > 0;
  });
  --waiting_;
  if (closed_) return closed();
  if (listeners.open == 0) {
    return fail(Code::kTimeout,
                listeners.opening == 0
                    ? "nobody listens at " + shown(topic) + " yet"
                    : "no listener at " + shown(topic) +
                          " accepts events yet; its node is paused, cannot be reached, or is "
                          "behind a slow link that needs a longer timeout");
  }
  lock.unlock();
  Poll(Millis{1}, std::min<MonoTime>(deadline, mono_now() + timers::kListenersAnswerWithin))
      .until([&] { return !expects_listeners(topic); });
  return {};
}

void EventPlane::metrics(MetricList& out) const {
  const Lock lock(mutex_);
  out.counter("headrace_event_callbacks_total", delivered_, "Event callbacks that have ended.");
  out.counter("headrace_event_callbacks_failed_total", failed_,
              "Event callbacks that threw an exception.");
  machine_.metrics(out);
  pool_metrics(out);
}

}  // namespace headrace::runtime
