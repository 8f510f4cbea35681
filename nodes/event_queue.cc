#include "headrace/event_queue.h"

#include <utility>
#include <vector>

#include "core/value/value_codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/events.h"
#include "headrace/node.h"
#include "nodes/events/reading.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/forks.h"

namespace headrace {
namespace {

// A paused feeder resumes when there is this much room. The step is small, because publishers wait
// only for a registration that keeps moving.
constexpr std::size_t kResumeRoom = 64 << 10;
// A buffer with backpressure grows beyond its limit when its registration ends, up to this size.
constexpr std::size_t kGrownBytes = 4 * limits::kClientEventBytes;

tl::unexpected<Error> of_parent_process() {
  return fail(Code::kClosed,
              "this subscription belongs to the parent process; subscribe again in a forked child");
}

}  // namespace

EventQueue::EventQueue(Overflow overflow, std::uint64_t most, Backpressure backpressure)
    : overflow_(overflow),
      most_(most),
      forks_(transport::forks()),
      events_(overflow),
      backpressure_(backpressure) {}

bool EventQueue::fits(std::size_t bytes) const {
  if (events_.empty()) return true;
  if (has_backpressure()) return bytes_ < kGrownBytes;
  return bytes_ + bytes <= limits::kClientEventBytes && (most_ == 0 || events_.size() < most_);
}

bool EventQueue::is_full() const {
  return has_backpressure() && pauses_ &&
         (bytes_ >= limits::kClientEventBytes || (most_ != 0 && events_.size() >= most_));
}

void EventQueue::push(ReceivedEvent event, std::size_t bytes) {
  // These end after the lock, because the end of a request calls the node.
  std::vector<std::shared_ptr<runtime::Handling>> dropped_requests;
  const MonoTime expires = event.handling ? event.handling->expires() : kNever;
  std::unique_lock lock(mutex_);
  if (closed_) return;
  if (!readers_.empty()) {
    const auto first = readers_.extract(readers_.begin());
    taken_.store(taken() + 1, std::memory_order_relaxed);
    lock.unlock();
    return first.mapped()(std::move(event));
  }
  if (overflow_ == Overflow::kDropNewest && !fits(bytes)) return count_overflow(event);
  events_.push(
      {std::move(event), bytes, expires}, [&] { return fits(bytes); },
      [&](const Entry& old) {
        bytes_ -= old.bytes;
        count_overflow(old.event);
        if (old.event.handling) dropped_requests.push_back(old.event.handling);
      });
  bytes_ += bytes;
  must_pause_.store(is_full(), std::memory_order_relaxed);
  const bool watched = std::exchange(watched_, false);
  lock.unlock();
  changed_.notify_one();
  if (watched) ready_();
}

void EventQueue::push(const Event& event, std::shared_ptr<Replier> replier,
                      std::shared_ptr<runtime::Handling> handling, bool zero_copy) {
  std::size_t bytes = sizeof(ReceivedEvent) + event.topic.size() + event.payload.size();
  for (const auto& [name, value] : event.headers) bytes += name.size() + value.size();
  if (!event.params.empty()) bytes += encode(event.params).value_or(Bytes()).size();
  const bool as_view = zero_copy && event.payload_owner != nullptr;
  push({std::string(event.topic), event.params, as_view ? Bytes() : Bytes(event.payload), event.node,
        event.id, event.time, event.seq, event.headers, event.durable, std::move(replier),
        event.attempt, std::move(handling), as_view ? event.view() : PayloadView()},
       bytes);
}

void EventQueue::count_overflow(const ReceivedEvent& event) {
  ++dropped_;
  if (on_lost_ && lost_.size() < limits::kLatestSeen)
    lost_[{event.node, event.topic}] = {event.node, event.topic, event.id, event.seq};
}

void EventQueue::drop(std::uint64_t events) {
  const std::lock_guard lock(mutex_);
  dropped_ += events;
}

void EventQueue::watch_losses(OnLost on_lost) {
  const std::lock_guard lock(mutex_);
  on_lost_ = std::move(on_lost);
}

void EventQueue::close() {
  close({Code::kClosed, "no more events: the subscription, or its node or client, is closed"});
}

void EventQueue::close(Error why) {
  if (forks_ != transport::forks()) return;
  std::unique_lock lock(mutex_);
  if (!closed_) closed_ = why;
  const auto readers = std::exchange(readers_, {});
  const bool watched = std::exchange(watched_, false);
  lock.unlock();
  changed_.notify_all();
  if (watched) ready_();
  for (const auto& [number, reader] : readers) reader(fail(why));
}

std::uint64_t EventQueue::read(Reader reader) {
  Result<std::optional<ReceivedEvent>> event;
  if (forks_ != transport::forks()) {
    event = of_parent_process();
  } else if (std::unique_lock lock(mutex_); has_news(lock)) {
    event = take(lock);
  } else {
    return readers_.emplace(++last_read_, std::move(reader)).first->first;
  }
  event ? reader(std::move(**event)) : reader(fail(event.error()));
  return 0;
}

void EventQueue::cancel(std::uint64_t read, Error why) {
  if (forks_ != transport::forks()) return;
  std::unique_lock lock(mutex_);
  const auto found = readers_.extract(read);
  lock.unlock();
  if (found) found.mapped()(fail(std::move(why)));
}

Result<std::optional<ReceivedEvent>> EventQueue::next(Millis timeout) {
  if (forks_ != transport::forks()) return of_parent_process();
  std::unique_lock lock(mutex_);
  const auto deadline = runtime::deadline_after(runtime::mono_now(), timeout);
  const auto is_ready = [this] { return closed_ || !events_.empty(); };
  while (runtime::wait_until(changed_, lock, deadline, is_ready) && !has_news(lock)) {
  }
  return take(lock);
}

Result<std::optional<ReceivedEvent>> EventQueue::poll() {
  if (forks_ != transport::forks()) return of_parent_process();
  std::unique_lock lock(mutex_);
  has_news(lock);
  watched_ = events_.empty() && ready_;
  return take(lock);
}

// Whether take() has an event or an error. First drops the requests whose timeouts have passed.
bool EventQueue::has_news(std::unique_lock<std::mutex>& lock) {
  while (!events_.empty() && events_.front().expires != kNever && events_.front().expires <= runtime::mono_now()) {
    ++dropped_;
    auto expired = take(lock);
    if (lock) lock.unlock();
    expired = {};  // The end of a request calls the node.
    lock.lock();
  }
  return closed_ || !events_.empty();
}

Result<std::optional<ReceivedEvent>> EventQueue::take(std::unique_lock<std::mutex>& lock) {
  if (events_.empty()) {
    if (closed_) return fail(*closed_);
    return std::optional<ReceivedEvent>{};
  }
  Entry next = events_.pop();
  bytes_ -= next.bytes;
  taken_.store(taken() + 1, std::memory_order_relaxed);
  must_pause_.store(is_full(), std::memory_order_relaxed);
  if (paused_ && bytes_ + kResumeRoom <= limits::kClientEventBytes &&
      (most_ == 0 || events_.size() <= most_ / 2)) {
    paused_ = false;
    lock.unlock();
    feeder_->resume();
  } else if (!lost_.empty()) {
    std::vector<LostEvent> lost;
    for (auto& [place, event] : std::exchange(lost_, {})) lost.push_back(std::move(event));
    lock.unlock();
    on_lost_(lost);
  }
  return std::optional(std::move(next.event));
}

void EventQueue::watch(std::function<void()> ready) {
  const std::lock_guard lock(mutex_);
  ready_ = std::move(ready);
}

std::uint64_t EventQueue::dropped() const {
  const auto overflows = overflowed();  // This also brings missed_ up to date.
  return overflows + missed_;
}

std::uint64_t EventQueue::overflowed() const {
  if (feeder_) feeder_->report_drops();
  const std::lock_guard lock(mutex_);
  return dropped_ + feeder_drops_;
}

bool EventQueue::pause() {
  const std::lock_guard lock(mutex_);
  paused_ = is_full();
  return paused_;
}

bool EventQueue::stop_pausing() {
  const std::lock_guard lock(mutex_);
  pauses_ = false;
  must_pause_.store(false, std::memory_order_relaxed);
  return std::exchange(paused_, false);
}

}  // namespace headrace
