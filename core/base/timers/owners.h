// The timers on which owners must agree when jobs or the facts about workflows pass between them.
#pragma once

#include "core/base/backoff.h"
#include "core/base/timers/calls.h"

namespace headrace::timers {

// The pauses after a refused batch of jobs. They stay short, because the jobs cannot run meanwhile.
inline constexpr Backoff kRefusedBatchPauses{Millis{20}, Millis{1'000}};
// The home of a full queue keeps room for a refused sender this long, so that each sender gets a turn.
inline constexpr Millis kRoomClaimLasts{3'000};
static_assert(2 * kRefusedBatchPauses.longest < kRoomClaimLasts,
              "A sender keeps its claim even if one of its tries is lost.");

// An add waits this long for an owner that may have its ID or unique key, and then goes on.
inline constexpr Millis kSilentOwnerWait{20'000};
static_assert(kSilentOwnerWait < kCallTimeout,
              "A silent owner delays an add, but does not fail it.");

// A caller that has stopped a workflow asks for the confirmation in rounds of this length.
inline constexpr Millis kConfirmationRound{500};
// The pauses between two questions to an owner that has not yet applied a fact.
inline constexpr Backoff kFactPauses{Millis{5}, Millis{500}};
// A fact is kept at least this long, even if all owners have applied it.
inline constexpr Millis kFactKeptFor{5'000};
static_assert(kConfirmationRound + kRepeatEvery < kFactKeptFor,
              "A stop is still there when its caller asks for the confirmation.");
// Any owner spreads a fact that is this old, because the fact's origin may be gone.
inline constexpr Millis kFactAdoptedAfter{15'000};
static_assert(kFactKeptFor + kFactPauses.longest < kFactAdoptedAfter,
              "The origin of a fact has time to delete the fact before others take over.");

}  // namespace headrace::timers
