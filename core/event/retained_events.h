// RetainedEvents: the last event of each topic that was published to be kept, for registrations that
// ask for the latest.
//
// Owned by EventSender. Plain state. At most limits::kRetainedTopics and limits::kRetainedBytes: then
// what was published longest ago goes first. A limited credential that exceeds its share (see
// Shares) loses its own oldest events.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "core/base/shares.h"
#include "core/event/event_lane.h"

namespace headrace {

class RetainedEvents final {
 public:
  using Events = std::list<std::shared_ptr<EventParcel>>;  // oldest first

  RetainedEvents();

  // Takes the place of the last one of its topic. One with neither parameters nor payload only
  // takes that away. `payload`: a copy of it, if there is one; else it is made here.
  void put(const wire::EventMessage& event, PayloadCopy payload = {}, std::string_view holder = {});
  const Events& events() const { return events_; }

 private:
  struct Place {
    Events::iterator event;
    std::string holder;
    std::uint64_t number = 0;  // Counts the events that were put.
  };

  void erase(std::string_view topic);
  void enforce(const Shares& shares, std::string_view newest);

  Events events_;
  std::unordered_map<std::string_view, Place> by_topic_;  // views into the events
  // The topics of the events that have a holder, by holder and Place::number.
  std::map<std::pair<std::string, std::uint64_t>, std::string_view> by_holder_;
  std::uint64_t last_number_ = 0;
  Shares topic_shares_;
  Shares byte_shares_;
  std::size_t bytes_ = 0;
};

}  // namespace headrace
