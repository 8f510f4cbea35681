// The one rule that turns the facts of a node's ProgressReport into stalls. `headrace status`, the
// console, the metrics, the log and the simulator all call it. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/call/progress_report.h"

namespace headrace::progress {

// No shorter wait is a stall, because a loaded machine can pause for some seconds.
inline constexpr Millis kShortestStall{10'000};
inline constexpr Millis kUsualMaxWait{60'000};

enum class Part : std::uint8_t {
  kStore,
  kConsumer,
  kQueue,
  kSchedule,
  kDurable,
  kRelay,
  kHost,
  kWorker,
  kTopic,     // Its runs are unsuccessful.
  kDiscards,  // Work is discarded.
};

inline bool is_excused(call::WaitingWork::Cause cause) {
  using Cause = call::WaitingWork::Cause;
  return cause >= Cause::kBusyWorkers && cause <= Cause::kMoving;
}

// The part that such a wait can stall. Empty for an excuse, for an unknown cause, and for the lack
// of a worker, which has a trouble and a metric of its own.
std::optional<Part> stalled_part(call::WaitingWork::Cause cause);

struct Stall {
  Part part = Part::kStore;
  call::WaitingWork work{};
};

// The waits that nobody has asked for and that have lasted `max_wait`. A hung disk and a write-off
// do not wait for `max_wait`, and a write-off hides the stalls that it causes at its node. The
// stall of a queue hides the unsuccessful runs of the same topic or job.
std::vector<Stall> find_stalls(const call::ProgressReport& report, Millis max_wait);

// Full sentences about a stall at the node with this name.
std::string describe(const Stall& stall, const std::string& node);

}  // namespace headrace::progress
