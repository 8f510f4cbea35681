// The timers on which the sender and the receiver of best-effort events must agree.
#pragma once

#include "headrace/published.h"

namespace headrace::timers {

// A full window has stalled if it has not moved for this long. A receiver on a busy machine may wait
// for the CPU nearly as long.
inline constexpr Millis kLaneStall{800};
static_assert(kLaneStall < kPublishTimeout,
              "A stopped receiver delays one publish, and does not make that publish time out.");
// A receiver that holds events back says this often that it still advances.
inline constexpr Millis kLaneProgress{20};
static_assert(10 * kLaneProgress < kLaneStall, "A slow receiver does not count as stalled.");

// Once one listener accepts events, the others delay wait_listener() this long at most, and so does
// a cluster that is still unknown. aio/_events.py has the same value.
inline constexpr Millis kListenersAnswerWithin{1'000};

// A sender drops what waits for a stalled lane after this further silence. A piece takes that long
// on a link of half a megabit a second.
inline constexpr Millis kLaneSilence{5'000};
// A receiver drops the pieces of an unfinished event after this time without a further piece.
inline constexpr Millis kEventPiecesKept{10'000};
static_assert(kLaneStall + kLaneSilence < kEventPiecesKept,
              "A receiver keeps the pieces for longer than their sender keeps trying.");

// Publishers count the events that a subscriber misses while its node is believed dead, or while it
// is a client without a connection. They stop after this time, because most have crashed.
inline constexpr std::chrono::minutes kMissesCountedFor{10};

}  // namespace headrace::timers
