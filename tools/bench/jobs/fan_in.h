// Runs one workflow: a client adds a root with `count` parts, and waits for the root's result. The
// parts and their workers are those of jobs.h. The root reads the outcomes of all parts.
//
// Blocks. Call from a process that has no threads (see Crew).
#pragma once

#include "tools/bench/jobs/jobs.h"
#include "tools/bench/jobs/pause_probe.h"

namespace headrace::bench {

struct FanInResult {
  double total_s = 0;   // From building the workflow to the root's result.
  double add_s = 0;     // From building the workflow to its acknowledgement.
  LoopPauses pauses{};  // From the acknowledgement until the outcomes are erased.
  double rss_mb = 0;    // The peak of the owner.
};

// Fails unless the root has seen a success of every part.
Result<FanInResult> measure_fan_in(const JobsOptions& options);

}  // namespace headrace::bench
