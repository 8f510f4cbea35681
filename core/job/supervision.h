// The rules for a node whose process is killed when a handler exceeds its hard time limit.
//
// Only the child processes of `headrace worker` are supervised, because their parent replaces them.
// See intake_supervision.cc.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::job {

struct Supervision {
  Millis drain{};  // How long the other jobs may continue.
  // The handlers of these topics are coroutines, which are cancelled at the time limit.
  std::set<std::string, std::less<>> cancellable{};
};

// The run because of which a supervised process must be killed.
struct Overrun {
  JobId job;
  std::string topic;
  MonoTime since{};
  bool kill_now = false;
};

}  // namespace headrace::job
