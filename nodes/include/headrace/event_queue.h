// ReceivedEvent, and the thread-safe event buffer behind Subscription and ClientSubscription.
//
// The buffer holds up to 16 MiB (limits::kClientEventBytes) and up to OnOptions::queue events.
// OnOptions::overflow decides which events a full buffer drops. Dropped events are counted. An
// empty buffer accepts one event of any size. Publishers never wait for this buffer.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/ids.h"
#include "headrace/overflow_queue.h"
#include "headrace/params.h"
#include "headrace/time.h"

namespace headrace {

struct Event;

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
};
using ClientEvent = ReceivedEvent;

class EventQueue final {
 public:
  // `most` is the most events that may wait. 0: only the byte limit applies.
  explicit EventQueue(Overflow overflow = Overflow::kDropNewest, std::uint64_t most = 0);

  // Appends an event and never blocks. `bytes` is the size that counts towards the byte limit.
  void push(ReceivedEvent event, std::size_t bytes);
  void push(const Event& event);  // Appends a copy.
  void drop();                    // Counts an event that was lost before it reached the buffer.
  void close();                   // Makes next() fail once the buffer is empty.
  void close(Error why);          // The same, with this error instead of kClosed.

  // Blocks until an event is available, and returns it. Returns std::nullopt after `timeout`.
  // kClosed: the buffer is closed and empty.
  Result<std::optional<ReceivedEvent>> next(Millis timeout);
  std::uint64_t dropped() const;

 private:
  struct Entry {
    ReceivedEvent event;
    std::size_t bytes;

    std::string_view topic() const { return event.topic; }
  };

  bool fits(std::size_t bytes) const;

  const Overflow overflow_;
  const std::uint64_t most_;
  const unsigned forks_;  // up to the process whose events these are

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  OverflowQueue<Entry> events_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
  std::optional<Error> closed_{};
};

namespace client {
using headrace::EventQueue;
}

}  // namespace headrace
