// Keeps a handler from beginning a job that may have gone to another worker.
//
// While a process is paused, an owner node gives the process's jobs to other workers. Afterwards, a
// handler may start before the node learns of that loss, and even before the loop runs again.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>

#include "core/base/timers/leases.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {

// The times at which a node's loop was stalled or its machine was suspended. The loop writes them,
// and any thread reads them.
class Pauses final {
 public:
  static constexpr Millis kAlwaysHarmless{700};

  // The loop runs at `now`, and will call this again by `due`.
  void on_loop(MonoTime now, MonoTime due);
  // Returns for how long the machine was suspended since the last call.
  Nanos notice_suspend(MonoTime now);

  // Whether a pause of at least `length` affects a job that arrived then. `length` is at most
  // timers::kLongestHarmlessPause.
  bool concerns(MonoTime arrived, Millis length, MonoTime now) const;

 private:
  static constexpr Millis kStep{100};
  static constexpr std::size_t kSteps = timers::kLongestHarmlessPause / kStep;

  void record(MonoTime end, Nanos length);

  std::atomic<Nanos> suspended_{time_suspended()};
  MonoTime seen_at_{};  // Only the loop uses it.
  std::atomic<MonoTime> due_{kNever};
  // At index n: the end of the latest pause that lasted n steps or more.
  std::array<std::atomic<MonoTime>, kSteps + 1> ended_at_{};
};

// The check for one run. It may outlive the node.
class StartCheck final {
 public:
  StartCheck() = default;  // Always passes.
  StartCheck(std::shared_ptr<const Pauses> pauses, MonoTime arrived, Millis lease);

  // Returns the check for the run of the calling thread's handler. A handler that has waited, for
  // example for Python's GIL, repeats this check.
  static StartCheck of_this_thread();

  // Whether the run may still begin. If not, requeue the job.
  bool passes(MonoTime now) const;

 private:
  std::shared_ptr<const Pauses> pauses_;
  MonoTime arrived_{};
  Millis harmful_pause_{};
};

}  // namespace headrace::runtime
