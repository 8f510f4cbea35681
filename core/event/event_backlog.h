// EventBacklog: what goes to one node in pieces, because its payload is large, and what was
// published behind it at the same topic.
//
// Owned by EventLane. Plain state. The events of a topic form a line, in the order of the
// publisher, and none passes another. The lines take turns, of one piece or as many bytes of whole
// events, so that a small payload need not wait for the end of a large one; but only
// limits::kPayloadsAtOnce of them, as the node has to keep the halves of so many.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>

#include "core/event/shared_memory.h"
#include "core/wire/event.h"
#include "headrace/bytes.h"
#include "headrace/published.h"

namespace headrace {

// An event with memory of its own, for those destinations where it has to wait.
struct EventParcel {
  // `shared`: a copy of the payload, if there is one; else it is made here.
  explicit EventParcel(const wire::EventMessage& source, PayloadCopy shared = {});
  EventParcel(const EventParcel&) = delete;
  EventParcel& operator=(const EventParcel&) = delete;

  std::size_t size() const {
    return sizeof(EventParcel) + bytes.size() + (payload ? payload->bytes.size() : 0);
  }

  Bytes bytes;
  PayloadCopy payload;
  wire::EventMessage event;   // looks into these
  std::uint32_t waiting = 0;  // destinations for which its publisher waits
  std::uint32_t dropped = 0;  // ... and that it will not go to
  std::uint32_t lanes = 0;    // that hold it while no publisher waits
  Millis timeout = kPublishTimeout;  // of its publisher
};

// One that waits for room at one destination.
struct EventWaiting {
  std::shared_ptr<EventParcel> parcel;
  Bytes extras;          // for that destination
  bool awaited = true;   // its publisher waits
  std::size_t sent = 0;  // of the payload, in pieces
};

class EventBacklog final {
 public:
  bool empty() const { return lines_.empty(); }
  std::size_t size() const {
    std::size_t events = 0;
    for (const auto& line : lines_) events += line.size();
    return events;
  }
  bool holds(std::string_view topic) const;

  // At the end of its topic's line.
  void push(EventWaiting event);
  // Whose turn it is; not when empty().
  EventWaiting& next() { return lines_[at_].front(); }
  // So many bytes of next() were sent; with the last of them it goes.
  void on_sent(std::size_t bytes, bool last);
  // Pieces sent so far did not arrive: from the start.
  void rewind();

  // Returns how many went. Asked once for each.
  template <typename Chosen>
  std::size_t remove_if(Chosen&& chosen) {
    std::size_t removed = 0;
    for (auto& line : lines_) removed += std::erase_if(line, chosen);
    std::erase_if(lines_, [](const Line& line) { return line.empty(); });
    if (removed > 0) at_ = turn_ = 0;
    return removed;
  }
  template <typename Call>
  void for_each(Call&& call) {
    for (auto& line : lines_) std::for_each(line.begin(), line.end(), call);
  }
  template <typename Call>
  void for_each(Call&& call) const {
    for (const auto& line : lines_) std::for_each(line.begin(), line.end(), call);
  }

 private:
  using Line = std::deque<EventWaiting>;  // never empty

  std::deque<Line> lines_;
  std::size_t at_ = 0;    // whose turn it is
  std::size_t turn_ = 0;  // bytes sent in this turn
};

}  // namespace headrace
