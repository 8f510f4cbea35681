// The timers on which the parts of a program must agree when the program ends.
#pragma once

#include "headrace/time.h"

namespace headrace::timers {

// The default time for running handlers and for what is still to be sent. Docker kills a container
// 10 s after asking it to stop, and the node needs the rest to close.
inline constexpr Millis kDrain{5'000};

// After a stop, a database relay waits this long for its statement or its batch. An abandoned batch
// is relayed again later.
inline constexpr Millis kRelayEndsBatchWithin{3'000};
// The relay's events then get this long to arrive, before another relay may send later events.
inline constexpr Millis kRelayEventsArriveWithin{1'000};
static_assert(kRelayEndsBatchWithin + kRelayEventsArriveWithin < kDrain,
              "A relay releases its lease before its program stops waiting for the relay.");

}  // namespace headrace::timers
