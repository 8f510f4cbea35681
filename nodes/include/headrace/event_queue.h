// ReceivedEvent, and the thread-safe event buffer behind Subscription and ClientSubscription.
//
// The buffer holds up to 16 MiB (limits::kClientEventBytes) and up to OnOptions::queue events.
// OnOptions::overflow decides which events a full buffer drops. Dropped events are counted. An
// empty buffer accepts one event of any size. Only a node's subscriptions with OnOptions::latest
// and Python's asyncio subscriptions use backpressure, with which a full buffer pauses the
// registration that fills it. Publishers never wait for any other buffer.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/ids.h"
#include "headrace/overflow_queue.h"
#include "headrace/params.h"
#include "headrace/payload.h"
#include "headrace/registration.h"
#include "headrace/time.h"

namespace headrace {

struct Event;
class Replier;

namespace runtime {
class Feeder;
class Handling;
}  // namespace runtime

// An event that owns its data, unlike Event, so you can keep it.
struct ReceivedEvent {
  std::string topic;
  ParamSet params;
  Bytes payload;
  NodeId node;  // The publisher.
  EventId id;
  WallTime time;          // When the event was published, by the publisher's clock.
  std::uint64_t seq = 0;  // The sequence number among the publisher's events.
  Headers headers{};
  bool durable = false;  // The event was published as durable. Always false at a client.
  // Answers a request, without blocking. Null unless the event is a request and OnOptions::requests
  // is set. The requester waits until you reply or destroy the last copy of the event.
  std::shared_ptr<Replier> replier{};
  unsigned attempt = 1;                           // As Event::attempt.
  std::shared_ptr<runtime::Handling> handling{};  // Internal.
  PayloadView view{};  // With OnOptions::zero_copy, a large payload is here and `payload` is empty.

  BytesView bytes() const { return payload.empty() ? view.bytes() : BytesView(payload); }
};
using ClientEvent = ReceivedEvent;

class EventQueue final {
 public:
  enum class Backpressure : std::uint8_t { kNone, kAlways };

  // `most` is the most events that may wait. 0: only the byte limit applies.
  explicit EventQueue(Overflow overflow = Overflow::kDropNewest, std::uint64_t most = 0,
                      Backpressure backpressure = Backpressure::kNone);

  // Appends an event and never blocks. `bytes` is the size that counts towards the byte limit.
  void push(ReceivedEvent event, std::size_t bytes);
  // Appends a copy. See OnOptions::zero_copy.
  void push(const Event& event, std::shared_ptr<Replier> replier = {},
            std::shared_ptr<runtime::Handling> handling = {}, bool zero_copy = false);
  void drop(std::uint64_t events = 1);  // Counts events that were lost without an overflow.
  void close();                   // Makes next() fail once the buffer is empty.
  void close(Error why);          // The same, with this error instead of kClosed.

  // Blocks until an event is available, and returns it. Returns std::nullopt after `timeout`.
  // kClosed: the buffer is closed and empty.
  Result<std::optional<ReceivedEvent>> next(Millis timeout);
  // Like next(), but never blocks. After it has found the buffer empty, the next push() or close()
  // calls the function that you gave to watch(), which must not block.
  Result<std::optional<ReceivedEvent>> poll();
  void watch(std::function<void()> ready);  // Call it once, before the first poll().
  // Calls `reader` once, with the next event or with the error of next(). `reader` runs inside this
  // call or on the thread that fills the buffer, and must not block. Returns a number for cancel().
  using Reader = std::function<void(Result<ReceivedEvent>)>;
  std::uint64_t read(Reader reader);
  void cancel(std::uint64_t read, Error why);  // Passes `why` to the reader, if it still waits.
  std::uint64_t dropped() const;  // All events that the subscription has missed.
  std::uint64_t overflowed() const;  // Without the misses that the feeder has reported.
  // `on_lost` learns the last dropped event of each publisher and topic, when the reader takes its
  // next event. Call this before the first read.
  using OnLost = std::function<void(const std::vector<LostEvent>&)>;
  void watch_losses(OnLost on_lost);

  // The remaining functions are for the registration of a node that fills the buffer.
  void set_feeder(std::shared_ptr<runtime::Feeder> feeder) { feeder_ = std::move(feeder); }
  runtime::Feeder* feeder() const { return feeder_.get(); }  // Null at a client.
  bool has_backpressure() const { return backpressure_ == Backpressure::kAlways; }
  bool must_pause() const { return must_pause_.load(std::memory_order_relaxed); }
  // Returns true if the buffer is full. The buffer then resumes its feeder when it has room again.
  bool pause();
  // Lets the buffer grow to take the last events. Returns true if the feeder was paused.
  bool stop_pausing();
  std::uint64_t taken() const { return taken_.load(std::memory_order_relaxed); }
  void set_feeder_drops(std::uint64_t dropped, std::uint64_t missed) {
    feeder_drops_ = dropped;
    missed_ = missed;
  }

 private:
  struct Entry {
    ReceivedEvent event;
    std::size_t bytes;
    MonoTime expires;  // The end of a request's timeout.

    std::string_view topic() const { return event.topic; }
  };

  bool fits(std::size_t bytes) const;
  bool is_full() const;
  void count_overflow(const ReceivedEvent& event);
  bool has_news(std::unique_lock<std::mutex>& lock);
  Result<std::optional<ReceivedEvent>> take(std::unique_lock<std::mutex>& lock);

  const Overflow overflow_;
  const std::uint64_t most_;
  const unsigned forks_;  // up to the process whose events these are

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  OverflowQueue<Entry> events_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
  OnLost on_lost_;
  std::map<std::pair<NodeId, std::string>, LostEvent> lost_;
  std::optional<Error> closed_{};
  std::map<std::uint64_t, Reader> readers_;  // Empty while `events_` is not.
  std::uint64_t last_read_ = 0;
  bool pauses_ = true;  // until stop_pausing()
  bool paused_ = false;
  bool watched_ = false;  // poll() has found the buffer empty

  // These two are set before the first read.
  std::shared_ptr<runtime::Feeder> feeder_;
  std::function<void()> ready_;
  // The event plane uses these under its own lock, where it must not take `mutex_`.
  const Backpressure backpressure_;
  std::atomic<bool> must_pause_{false};
  std::atomic<std::uint64_t> taken_{0};
  std::atomic<std::uint64_t> feeder_drops_{0}, missed_{0};
};

namespace client {
using headrace::EventQueue;
}

}  // namespace headrace
