// Events of one subscription that wait to be taken. Any thread.
//
// At most limits::kClientEventBytes wait, and as many as the subscription says; what is dropped
// then, its `overflow` says, and it is counted.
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

// An event that is the program's own.
struct ReceivedEvent {
  std::string topic;
  ParamSet params;
  Bytes payload;
  NodeId node;  // the publisher
  EventId id;
  WallTime time;          // the publisher's clock
  std::uint64_t seq = 0;  // counts the publisher's events
  Headers headers{};
  bool durable = false;  // it was published so; a client is not told
};
using ClientEvent = ReceivedEvent;

class EventQueue final {
 public:
  // `most` events may wait; 0: any number.
  explicit EventQueue(Overflow overflow = Overflow::kDropNewest, std::uint64_t most = 0);

  // `bytes`: what the event takes.
  void push(ReceivedEvent event, std::size_t bytes);
  void push(const Event& event);  // a copy
  void drop();
  void close();

  // The next event; none when the time is over. kClosed once it is closed and all is taken.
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
  bool closed_ = false;
};

namespace client {
using headrace::EventQueue;
}

}  // namespace headrace
