// Runs one workflow: a client adds a root with `count` parts, and waits for the root's result. The
// parts and their workers are those of jobs.h. The root reads the outcomes of all parts.
//
// Blocks. Call from a process that has no threads (see Crew).
#pragma once

#include "tools/bench/jobs/jobs.h"

namespace headrace::bench {

struct FanInResult {
  double total_s = 0;  // From building the workflow to the root's result.
  double add_s = 0;    // From building the workflow to its acknowledgement.
  // The longest time between two answers of the owner's loop to a probe, from the acknowledgement
  // until the outcomes are erased. No iteration of the loop has taken longer.
  double longest_pause_ms = 0;
  double rss_mb = 0;  // The peak of the owner.
};

// Fails unless the root has seen a success of every part.
Result<FanInResult> measure_fan_in(const JobsOptions& options);

}  // namespace headrace::bench
