// The timers on which an owner and the workers of its jobs must agree.
#pragma once

#include "headrace/time.h"

namespace headrace::timers {

// How long an owner waits by default for a message about a job that it has dispatched.
inline constexpr std::chrono::seconds kLease{30};

// A worker reports this often on a run under an order or a limit, so that several reports can be lost.
constexpr Millis report_interval(Millis lease) { return lease / 10; }
// A run that is told to stop has this long to end before it loses its place.
constexpr Millis time_to_stop(Millis lease) { return lease * 3 / 10; }
// An owner keeps the place of a silent run this long. The margin covers a slow clock at the worker.
constexpr Millis place_is_kept_for(Millis lease) { return lease * 11 / 10; }

// A store and a leaf give each other up after this silence, which is six lost pings.
inline constexpr Millis kLeafIsDeadAfter{6'000};
// After a longer pause, a worker hands back the jobs that it has not begun, whatever their lease.
inline constexpr Millis kLongestHarmlessPause{4'000};
static_assert(kLongestHarmlessPause < kLeafIsDeadAfter,
              "A paused worker starts no job that its owner has given to another worker.");
// A store cannot dial its leaves. After the store's restart, each leaf must notice the loss, look
// up the store's address and wait for its turn.
inline constexpr std::chrono::seconds kLeavesReturnWithin{15};
static_assert(kLeafIsDeadAfter < kLeavesReturnWithin && kLeavesReturnWithin < kLease,
              "A leaf is back before the leases of its jobs end.");

// An HTTP worker may lose the gateway just when the gateway loses the store. The worker's run must
// still end before the next job of its key starts.
inline constexpr Millis kHttpWorkerIsLostAfter = time_to_stop(kLease);
// An HTTP worker without an answer stops its runs after this time, and has the rest to end them.
inline constexpr Millis kHttpWorkerStopsAfter = kHttpWorkerIsLostAfter * 2 / 3;
inline constexpr Millis kHttpWorkerReportsEvery = kHttpWorkerStopsAfter / 3;  // One may get lost.
static_assert(kHttpWorkerReportsEvery % std::chrono::seconds{1} == Millis{0} &&
                  kHttpWorkerIsLostAfter % std::chrono::seconds{1} == Millis{0},
              "The gateway tells its workers these times in whole seconds.");

}  // namespace headrace::timers
