// KeptSlots: the slots of one consumer that waiting handlers keep for awaited jobs.
//
// The owner gives such a consumer other jobs only for the remaining slots, and no prefetched job,
// because the consumer would start that job in a lent slot. docs/internals/jobs.md has the design.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "core/turn/actions.h"
#include "headrace/ids.h"

namespace headrace::job {

using ConsumerKey = std::pair<NodeId, ConsumerNumber>;

struct KeptSlots {
  std::uint64_t waiting = 0;   // The runs that wait now.
  std::uint64_t filled = 0;    // Lent slots in which an awaited job runs, or any job may run.
  std::uint64_t detached = 0;  // Runs that keep a slot, although no window counts them.

  bool operator==(const KeptSlots&) const = default;
};

// Has an entry for each consumer that holds a run which waits or has waited.
using KeptSlotsByConsumer = std::map<ConsumerKey, KeptSlots>;

}  // namespace headrace::job
