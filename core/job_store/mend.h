// Repairs (mends) the rows of jobs after some rows were lost, so that they are consistent again.
// Useless rows are quarantined. The functions block on the disk, and fail with kStore.
#pragma once

#include <cstdint>

#include "core/store/store.h"
#include "core/turn/turn.h"

namespace headrace::job {

// Call while opening, for a segment with a damaged row of standings. Jobs that have a newer
// standing survive. Returns the number of rows that were quarantined.
Result<std::uint64_t> mend_segment(Turn& turn, const Snapshot& snapshot, std::uint64_t segment);

struct RepairResult {
  std::uint64_t unfinished = 0, ended = 0;  // The jobs that survive.
  std::uint64_t without_payload = 0;        // Unfinished jobs, which will end as ERROR.
  std::uint64_t without_result = 0;         // Finished jobs.
  std::uint64_t lost = 0;                   // A lower bound: the lost jobs that left a trace.
};

// Repairs and renumbers a copy that nothing else uses. Its checksums must be right, but any row may
// be missing, outdated, or back after an erase. Jobs of format 1 are left to the upgrade, and are
// not counted. If the original `was_sound`, the rows of an incomplete add are no sign of a loss.
Result<RepairResult> mend_copy(Store& copy, bool was_sound = false);

}  // namespace headrace::job
