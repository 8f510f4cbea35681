// RetainedEvents: the last event of each topic that was published to be kept, for registrations that
// ask for the latest.
//
// Owned by EventSender. Plain state. At most limits::kRetainedTopics and limits::kRetainedBytes: then
// what was published longest ago goes first. A limited credential that exceeds its share (see
// Shares) loses its own oldest events. An event that clears a topic is kept as a *tombstone*, for
// registrations that have missed it. Tombstones have their own limit, and count for no credential.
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

  // Takes the place of the last one of its topic. One with neither parameters nor payload
  // becomes a tombstone. `payload`: a copy of it, if there is one; else it is made here.
  void put(const wire::EventMessage& event, PayloadCopy payload = {}, std::string_view holder = {});
  const EventParcel* find(std::uint64_t number) const;  // Null if the event has gone.
  bool holds(const wire::EventMessage& event) const;
  // The numbers of the events that a valid `pattern` may match. Its words before the first wildcard
  // select them, so the cost does not depend on other topics.
  std::vector<std::uint64_t> candidates_for(std::string_view pattern) const;

 private:
  struct Place {
    Events::iterator event;
    std::string holder;
    bool is_tombstone = false;
  };

  void erase(std::string_view topic);
  void put_tombstone(const wire::EventMessage& event);
  void enforce(const Shares& shares, std::string_view newest);

  Events events_, tombstones_;
  std::map<std::string_view, Place> by_topic_;  // views into the events
  // The topics of the events that have a holder, by holder and number.
  std::map<std::pair<std::string, std::uint64_t>, std::string_view> by_holder_;
  std::uint64_t last_number_ = 0;
  Shares topic_shares_;
  Shares byte_shares_;
  std::size_t bytes_ = 0, tombstone_bytes_ = 0;
};

}  // namespace headrace
