#include "tools/sim/machine/plane.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/event/event_id.h"
#include "core/wire/event_extras.h"
#include "core/wire/kinds.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kAnswerPatience{30};

}  // namespace

Plane::Plane(const EventQueue& time, NodeId self, Incarnation life)
    : time_(time), machine_({self, life, wire::cluster_hash("default")}, [this](RegistrationId id) {
        const auto at = programs_.find(id);
        return at == programs_.end() ? EventIntake::Progress{} : at->second.progress;
      }) {}

void Plane::restart(Incarnation life) {
  while (!of_clients_.empty()) serve(ClientUnsubscribe{of_clients_.begin()->first});
  for_clients_.clear();
  machine_.restart(life);
  known_.clear();
}

// Does what inputs leave to do, but for what needs the Peer.
EventMachine::Output Plane::settle(MonoTime now) {
  auto output = machine_.take_output(now);
  runnable_.insert(runnable_.end(), output.runnable.begin(), output.runnable.end());
  for (const auto id : output.ended) programs_.erase(id);
  for (auto& [transfer, done, answers] : output.requests) done(std::move(answers));
  return output;
}

void Plane::add(Wish wish, const Wanted& wanted, Nanos takes) {
  const auto id = machine_.add(to_registration(wanted).value(), time_.now()).value();
  programs_[id] = {wish, takes};
}

void Plane::remove(Wish wish) {
  const auto at = std::find_if(programs_.begin(), programs_.end(),
                               [&](const auto& program) { return program.second.wish == wish; });
  if (at == programs_.end()) return;  // its count has run out
  machine_.remove(at->first);
  programs_.erase(at);
}

void Plane::serve(const ClientSubscribe& action) {
  auto registration = to_registration(action.wanted).value();
  registration.reports_losses = true;
  const auto id = machine_.add(std::move(registration), time_.now()).value();
  programs_[id] = {.wish = SIZE_MAX, .subscription = action.subscription};
  of_clients_[action.subscription] = id;
}

void Plane::serve(const ClientChange& action) {
  const auto id = of_clients_.at(action.subscription);
  HEADRACE_CHECK(action.what != ClientChange::What::kNextPage);  // The simulator ends no page.
  if (action.what == ClientChange::What::kRepeatLatest) return machine_.repeat_latest(id, {}, {time_.now(), {}});
  machine_.set_paused(id, action.what == ClientChange::What::kPause, time_.now());
}

void Plane::serve(const ClientUnsubscribe& action) {
  const auto id = of_clients_.extract(action.subscription).mapped();
  machine_.remove(id);
  programs_.erase(id);
}

void Plane::publish(const Now& now, std::string_view topic, BytesView params, BytesView payload,
                    Nanos patience, bool retain) {
  wire::EventMessage event{0, now.wall, topic, 0, params, payload, 0, {}};
  const auto timeout = std::chrono::ceil<Millis>(patience);
  const auto& offered = *machine_.offer(event, timeout).value();
  if (retain) machine_.retain(event, {});
  const auto transfer = machine_.place(event, offered, {}, timeout, now.mono);
  if (transfer->waiting > 0) machine_.wait({transfer, now.mono + patience});
  settle(now.mono);
}

void Plane::ask(const Now& now, std::string_view topic, BytesView params, BytesView payload,
                Nanos patience, bool all, OpenRequests::Done done) {
  wire::EventExtras extras;
  extras.request = ++last_request_;
  extras.patience = static_cast<std::uint64_t>(std::chrono::ceil<Millis>(patience).count());
  const auto encoded = encode_extras(extras);
  OpenRequests::Request request{{}, all};
  request.deadline = now.mono + patience;
  request.done = std::move(done);
  const wire::EventMessage event{0, now.wall, topic, 0, params, payload, 0, encoded};
  const auto asked = machine_.ask(last_request_, event, {}, request, now.mono);
  settle(now.mono);
  if (!asked) request.done(fail(asked.error()));
}

void Plane::answer(const EventBatch& batch, const Bytes& params, MonoTime now) {
  wire::EventMessage event{0, {}, {}, 0, params, {}, 0, {}};
  const auto offered = machine_.answer(*batch.origin.asked, false, event);
  if (!offered || *offered == nullptr || (*offered)->without_room.empty()) return;
  const auto transfer = machine_.place(event, **offered, {}, kPublishTimeout, now);
  if (transfer->waiting > 0) machine_.wait({transfer, now + kAnswerPatience});
}

void Plane::set_member(const NodeId& node, Incarnation life, BytesView registrations) {
  HEADRACE_CHECK(machine_.set_member(node, life, registrations, time_.now()).has_value());
  RegistrationAdvert advert;
  wire::Reader in(registrations);
  if (!registrations.empty()) decode(in, advert);
  known_[node] = std::move(advert.interests);
}

void Plane::remove_member(const NodeId& node) {
  known_.erase(node);
  machine_.remove_member(node, time_.now());
}

void Plane::remove_leaving_member(const NodeId& node) {
  known_.erase(node);
  machine_.remove_leaving_member(node, time_.now());
}

void Plane::receive(const Now& now, const NodeId& from, Incarnation life, BytesView message,
                    const std::shared_ptr<const void>& frame) {
  machine_.receive(from, life, message, frame, now);
  HEADRACE_CHECK(counts().malformed == 0);
  settle(now.mono);
}

void Plane::flush(Peer& peer, const Now& now, const Emit& emit) {
  machine_.collect(now);
  auto output = settle(now.mono);
  for (const auto& [id, events] : output.losses) {
    if (const auto at = programs_.find(id); at != programs_.end()) peer.client_lost(at->second.subscription, events);
  }
  for (const auto& [subscription, origin, event] : std::exchange(for_clients_, {})) {
    wire::ClientEventMessage message{subscription, origin.node, event_id(origin.node, origin.life, event.seq),
                                     event.time, event.seq, event.topic, event.params, {}};
    message.payload.inlined = event.payload;
    peer.client_event(subscription, message);
  }
  if (output.advert) peer.set_registrations(now, std::move(*output.advert));
  for (auto& [to, message] : output.control) peer.send_event_control(to, message);
  while (auto frame = machine_.next_frame(now.mono)) emit(frame->to, std::move(frame->bytes));
}

void Plane::tick(MonoTime now) { machine_.tick(now); }

void Plane::run_next(Program& program, EventBatch& batch, Nanos took, const Act& act) {
  if (batch.origin.asked) {
    program.progress.request = std::min(std::exchange(program.last_request, took), took);
  }
  if (program.subscription != 0) {
    for_clients_.push_back({program.subscription, batch.origin, batch.events[batch.next++]});
    ++program.progress.ended;
    return;
  }
  const auto answers = act(program.wish, batch.origin, batch.events[batch.next++]);
  if (batch.origin.asked && answers) answer(batch, *answers, time_.now());
  ++program.progress.ended;
}

bool Plane::run(RegistrationId id, Nanos took, const Act& act) {
  const auto at = programs_.find(id);
  if (at == programs_.end()) return false;
  if (at->second.takes > Nanos{0}) return run_slowly(id, at->second, act);
  auto batch = machine_.next_batch(id, time_.now() - took);  // when they began
  if (!batch) return false;
  while (batch->next < batch->events.size()) run_next(at->second, *batch, took, act);
  machine_.finish(id, std::move(*batch));
  settle(time_.now());
  return true;
}

// As a worker does, it has the batch while a callback runs, and then its turn is over.
bool Plane::run_slowly(RegistrationId id, Program& program, const Act& act) {
  auto& batch = program.running;
  if (batch && batch->next < batch->events.size()) {
    machine_.put_back(id, std::move(*batch));
  } else if (batch) {
    machine_.finish(id, std::move(*batch));
  }
  batch = machine_.next_batch(id, time_.now());
  const bool more = batch.has_value();
  if (more) run_next(program, *batch, program.takes, act);
  settle(time_.now());
  return more;
}

Nanos Plane::busy_for(RegistrationId id) const {
  const auto at = programs_.find(id);
  return at != programs_.end() && at->second.running ? at->second.takes : Nanos{0};
}

std::uint64_t Plane::dropped(Wish wish) const {
  for (const auto& [id, program] : programs_) {
    if (program.wish == wish) return machine_.intake().use(id)->dropped + machine_.intake().use(id)->missed;
  }
  return 0;
}

const std::vector<Interest>& Plane::interests_of(const NodeId& node) const {
  static const std::vector<Interest> kNone;
  const auto at = known_.find(node);
  return at == known_.end() ? kNone : at->second;
}

}  // namespace headrace::sim
