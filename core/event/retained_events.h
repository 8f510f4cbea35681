// RetainedEvents: the last event of each topic that was published to be kept, for registrations that
// ask for the latest.
//
// Owned by EventSender. Plain state. At most limits::kRetainedTopics and limits::kRetainedBytes: then
// what was published longest ago goes first. A limited credential that exceeds its share (see
// Shares) loses its own oldest events.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/shares.h"
#include "core/event/event_lane.h"

namespace headrace {

class RetainedEvents final {
 public:
  // By a number that counts the events which were put, so the oldest comes first.
  using Events = std::map<std::uint64_t, std::shared_ptr<const EventParcel>>;

  RetainedEvents();

  // Takes the place of the last one of its topic. One with neither parameters nor payload only
  // takes that away. `payload`: a copy of it, if there is one; else it is made here.
  void put(const wire::EventMessage& event, PayloadCopy payload = {}, std::string_view holder = {});
  const Events& events() const { return events_; }
  bool holds(const wire::EventMessage& event) const;
  // The numbers of the events that a valid `pattern` may match. Its words before the first wildcard
  // select them, so the cost does not depend on other topics.
  std::vector<std::uint64_t> candidates_for(std::string_view pattern) const;

 private:
  struct Place {
    Events::iterator event;
    std::string holder;
  };

  void erase(std::string_view topic);
  void enforce(const Shares& shares, std::string_view newest);

  Events events_;
  std::map<std::string_view, Place> by_topic_;  // views into the events
  // The topics of the events that have a holder, by holder and number.
  std::map<std::pair<std::string, std::uint64_t>, std::string_view> by_holder_;
  std::uint64_t last_number_ = 0;
  Shares topic_shares_;
  Shares byte_shares_;
  std::size_t bytes_ = 0;
};

}  // namespace headrace
