// EventPlane: what the loop calls.
#include <algorithm>

#include "nodes/events/event_plane.h"
#include "nodes/shared_memory/node_pool.h"

namespace headrace::runtime {
namespace {

// A turn that sends so many events is part of a stream: the next ones are on their way.
constexpr std::size_t kStream = 16;
constexpr Micros kNap{250};

// Events that follow each other so closely should share frames.
constexpr Micros kClose{20};

constexpr std::size_t kFramesPerFlush = 64;  // then the loop looks at what came in
constexpr std::size_t kFramesAtOnce = 16;    // taken under one lock

}  // namespace

void EventPlane::set_member(const NodeId& node, Incarnation life, BytesView registrations) {
  Lock lock(mutex_);
  const auto set = machine_.set_member(node, life, registrations, hooks_.mono());
  leave(lock);
  if (set) return;
  hooks_.note(LogCode::warning("event.registrations_invalid"),
              "node " + node.hex() + ": " + set.error().message);
}

void EventPlane::remove_member(const NodeId& node) {
  Lock lock(mutex_);
  machine_.remove_member(node, hooks_.mono());
  leave(lock);
}

void EventPlane::remove_leaving_member(const NodeId& node) {
  Lock lock(mutex_);
  machine_.remove_leaving_member(node, hooks_.mono());
  leave(lock);
}

void EventPlane::forget_member(const NodeId& node) {
  Lock lock(mutex_);
  machine_.forget_member(node, hooks_.mono());
  leave(lock);
}

void EventPlane::restart(Incarnation incarnation) {
  Lock lock(mutex_);
  machine_.restart(incarnation);
  leave(lock);
}

void EventPlane::receive(const Now& now, const NodeId& from, Incarnation life,
                         BytesView message, const std::shared_ptr<const void>& frame) {
  if (const auto before = take_lone()) hooks_.schedule(*before);
  Lock lock(mutex_);
  const auto received = machine_.intake().counts().received;
  machine_.receive(from, life, message, frame, now);
  auto output = machine_.take_output(now.mono);
  if (is_lone(received, output.runnable)) {
    lone_ = output.runnable.front();
    output.runnable.clear();
  }
  leave(lock, output);
}

void EventPlane::refuse_events() {
  const Lock lock(mutex_);
  machine_.refuse_events();
}

// Whether one event has come since then, for one registration with quick callbacks.
bool EventPlane::is_lone(std::uint64_t received,
                         const std::vector<RegistrationId>& runnable) const {
  if (!config_.lone || machine_.intake().counts().received != received + 1) return false;
  return runnable.size() == 1 && runners_.at(runnable.front())->quick;
}

void EventPlane::flush(const Emit& emit, std::vector<Bytes> spare) {
  Lock lock(mutex_);
  const Now now{hooks_.mono(), hooks_.wall()};
  machine_.add_spare(std::move(spare));
  machine_.collect(now);
  auto output = machine_.take_output(now.mono);
  // A node that closes lets go of references that its subscribers may still receive.
  const bool trims = pool_ && !closed_;
  leave(lock, output);
  if (trims) pool_->trim(now.mono);
  for (std::size_t sent = 0; sent < kFramesPerFlush; sent += kFramesAtOnce) {
    if (hand_over(emit, now.mono) == Handed::kAll) return;
  }
}

// As many as are taken under one lock.
EventPlane::Handed EventPlane::hand_over(const Emit& emit, MonoTime now) {
  std::vector<EventFrameOut> frames;
  Lock lock(mutex_);
  while (frames.size() < kFramesAtOnce) {
    auto frame = machine_.next_frame(now);
    if (!frame) break;
    frames.push_back(std::move(*frame));
  }
  tell_changes();
  lock.unlock();
  if (frames.empty()) return Handed::kAll;
  // Copying a large payload takes so long that two in one frame already show a stream.
  for (const auto& frame : frames) sent_ += frame.references > 1 ? kStream : frame.events;
  std::vector<EventFrameOut> refused;
  for (auto& frame : frames) {
    // Behind a frame that was refused none may overtake it.
    const bool behind = std::any_of(refused.begin(), refused.end(),
                                    [&](const auto& other) { return other.to == frame.to; });
    if (behind || !emit(frame.to, frame.bytes)) refused.push_back(std::move(frame));
  }
  if (refused.empty()) return Handed::kSome;
  lock.lock();
  while (!refused.empty()) {
    machine_.put_back(std::move(refused.back()), now);
    refused.pop_back();
  }
  return Handed::kRefused;
}

bool EventPlane::send_few(const Emit& emit) {
  const auto now = hooks_.mono();
  if (now - std::exchange(few_at_, now) < kClose) return false;
  return hand_over(emit, now) != Handed::kRefused && rest();
}

void EventPlane::on_room(const NodeId& node) {
  const Lock lock(mutex_);
  machine_.on_room(node);
}

void EventPlane::tick(MonoTime now) {
  Lock lock(mutex_);
  if (hooks_.sending_to && machine_.sender().wants_link_news(now)) {
    lock.unlock();
    const auto nodes = hooks_.sending_to();
    lock.lock();
    machine_.on_sending(nodes, now);
  }
  machine_.tick(now);
  const bool has_early_requests = now >= early_requests_at_;
  leave(lock);
  if (has_early_requests) send_early_requests();
}

MonoTime EventPlane::next_timer() const {
  const Lock lock(mutex_);
  return std::min(machine_.next_timer(), early_requests_at_);
}

bool EventPlane::all_arrived() {
  const Lock lock(mutex_);
  return machine_.all_arrived(hooks_.mono());
}

std::size_t EventPlane::unconfirmed_nodes() const {
  const Lock lock(mutex_);
  return machine_.sender().unconfirmed_nodes();
}

bool EventPlane::before_sleep() {
  if (std::exchange(sent_, 0) >= kStream) std::this_thread::sleep_for(kNap);
  return rest();
}

bool EventPlane::rest() {
  const Lock lock(mutex_);
  asleep_ = !machine_.has_work();
  return asleep_;
}

void EventPlane::lend() {
  const Lock lock(mutex_);
  asleep_ = true;
}

void EventPlane::after_sleep() {
  const Lock lock(mutex_);
  asleep_ = false;
  sent_ = 0;  // by others
}

}  // namespace headrace::runtime
