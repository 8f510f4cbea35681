// The timeouts and the result of Node::publish(). See docs/guides/events.md.
#pragma once

#include <cstdint>

#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

// The default for how long a publish waits for a destination whose buffer is full.
inline constexpr Millis kPublishTimeout{1000};

// As the timeout of a publish: wait instead of dropping the event, however slow or stalled a
// destination is, for as long as it remains a member of the cluster.
inline constexpr Millis kForever = Millis::max();

struct Published {
  EventId id{};
  std::uint32_t destinations = 0;  // The nodes that the event was addressed to, this node included.
  // The nodes without room for the event. This node counts if one of its registrations had none.
  std::uint32_t dropped = 0;
};

}  // namespace headrace
