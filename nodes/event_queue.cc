#include "headrace/event_queue.h"

#include <utility>

#include "core/value/value_codec.h"
#include "headrace/limits/clients.h"
#include "headrace/node.h"
#include "nodes/threads/interrupt.h"
#include "transport/forks.h"

namespace headrace {

EventQueue::EventQueue(Overflow overflow, std::uint64_t most)
    : overflow_(overflow), most_(most), forks_(transport::forks()), events_(overflow) {}

bool EventQueue::fits(std::size_t bytes) const {
  if (events_.empty()) return true;
  return bytes_ + bytes <= limits::kClientEventBytes && (most_ == 0 || events_.size() < most_);
}

void EventQueue::push(ReceivedEvent event, std::size_t bytes) {
  {
    const std::lock_guard lock(mutex_);
    if (overflow_ == Overflow::kDropNewest && !fits(bytes)) {
      ++dropped_;
      return;
    }
    events_.push(
        {std::move(event), bytes}, [&] { return fits(bytes); },
        [this](const Entry& old) {
          bytes_ -= old.bytes;
          ++dropped_;
        });
    bytes_ += bytes;
  }
  changed_.notify_one();
}

void EventQueue::push(const Event& event) {
  std::size_t bytes = sizeof(ReceivedEvent) + event.topic.size() + event.payload.size();
  for (const auto& [name, value] : event.headers) bytes += name.size() + value.size();
  if (!event.params.empty()) bytes += encode(event.params).value_or(Bytes()).size();
  push({std::string(event.topic), event.params, Bytes(event.payload), event.node, event.id,
        event.time, event.seq, event.headers, event.durable},
       bytes);
}

void EventQueue::drop() {
  const std::lock_guard lock(mutex_);
  ++dropped_;
}

void EventQueue::close() {
  close({Code::kClosed, "no more events: the subscription, or its node or client, is closed"});
}

void EventQueue::close(Error why) {
  {
    const std::lock_guard lock(mutex_);
    if (!closed_) closed_ = std::move(why);
  }
  changed_.notify_all();
}

Result<std::optional<ReceivedEvent>> EventQueue::next(Millis timeout) {
  if (forks_ != transport::forks()) {
    return fail(Code::kClosed,
                "this subscription belongs to the parent process; subscribe again in a forked child");
  }
  std::unique_lock lock(mutex_);
  runtime::wait_until(changed_, lock, runtime::deadline_after(runtime::mono_now(), timeout),
                      [this] { return closed_ || !events_.empty(); });
  if (!events_.empty()) {
    Entry next = events_.pop();
    bytes_ -= next.bytes;
    return std::optional(std::move(next.event));
  }
  if (closed_) return fail(*closed_);
  return std::optional<ReceivedEvent>{};
}

std::uint64_t EventQueue::dropped() const {
  const std::lock_guard lock(mutex_);
  return dropped_;
}

}  // namespace headrace
