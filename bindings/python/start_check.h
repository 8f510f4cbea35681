// Keeps a Python handler from beginning a job that may have gone to another worker.
//
// While a process is paused, an owner node gives the process's jobs away. Afterwards, handlers can
// be faster than the news of that loss. This concerns prefetched jobs, and also jobs that had passed
// all of the node's checks and only waited for the GIL or for an event loop.
#pragma once

#include <memory>

#include "headrace/node.h"

namespace headrace::python {

// A thread notices the pauses of this process for as long as any result exists. Needs the GIL.
std::shared_ptr<const void> watch_pauses();

class StartCheck final {
 public:
  // Refers to the run whose handler the calling thread is in. That handler must watch_pauses().
  StartCheck();

  // Whether `job`, which is that run, may still begin. If not, hand the job back.
  bool passes(const RunningJob& job) const;

 private:
  MonoTime arrived_{};
  Nanos harmless_pause_ = Nanos::max();
};

}  // namespace headrace::python
