// The rules for a node whose process is killed when a handler exceeds its hard time limit, or
// ignores a stop beyond the time of its kill.
//
// Only the child processes of `headrace worker` are supervised, because their parent replaces them.
// See intake_supervision.cc.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "headrace/time.h"

namespace headrace::job {

struct HeldJob;

// An event of a run, which is reported to the parent process.
enum class Notice : std::uint8_t {
  kLate,        // The process will be killed, because the run has exceeded its time limit.
  kKilled,      // The process will be killed, because the run has ignored a stop.
  kFailed,      // The run has failed, and its handler cannot know whether that ends the job.
  kAlone,       // A run on probation begins, so a crash of the process counts against its job.
  kAloneEnded,  // That run has ended.
  kAloneWaits,  // That run waits for another job, which should run in another process.
  kStalled,     // The process takes no jobs, and all its runs wait for jobs that do not run.
};

struct Supervision {
  Millis drain{};  // How long the other jobs may continue after a time limit.
  // The handlers of these topics are coroutines, which are cancelled at the time limit.
  std::set<std::string, std::less<>> cancellable{};
  std::function<void(Notice, const HeldJob&)> notify{};  // Must not block.
  std::function<void()> kill_process{};  // The runtime calls it at Overrun::kill_now.
};

// A supervised process must be killed.
struct Overrun {
  MonoTime since{};
  MonoTime drained_at{};  // Until then, the other jobs may continue.
  bool kill_now = false;
};

}  // namespace headrace::job
