// RetainedEvents: the last event of each topic that was published to be kept, for registrations that
// ask for the latest.
//
// Owned by EventSender. Plain state. At most limits::kRetainedTopics and limits::kRetainedBytes: then
// what was published longest ago goes first.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string_view>
#include <unordered_map>

#include "core/event/event_lane.h"

namespace headrace {

class RetainedEvents final {
 public:
  using Events = std::list<std::shared_ptr<EventParcel>>;  // oldest first

  // Takes the place of the last one of its topic. One with neither parameters nor payload only
  // takes that away. `payload`: a copy of it, if there is one; else it is made here.
  void put(const wire::EventMessage& event, PayloadCopy payload = {});
  const Events& events() const { return events_; }

 private:
  void erase(Events::iterator at);

  Events events_;
  std::unordered_map<std::string_view, Events::iterator> by_topic_;  // views into the events
  std::size_t bytes_ = 0;
};

}  // namespace headrace
