// Making the rows of jobs fit each other after some were lost. What has no use any more goes to
// quarantine. Blocks on the disk; kStore.
#pragma once

#include <cstdint>

#include "core/store/store.h"
#include "core/turn/turn.h"

namespace headrace::job {

// At an opening, for a segment with a damaged row of standings. Its jobs that have a newer one stay.
// Tells how many rows went to quarantine.
Result<std::uint64_t> mend_segment(Turn& turn, const Snapshot& snapshot, std::uint64_t segment);

struct RepairResult {
  std::uint64_t unfinished = 0, ended = 0;  // jobs that are there
  std::uint64_t without_payload = 0;        // of the unfinished: they will end as ERROR
  std::uint64_t without_result = 0;         // of the ended
  std::uint64_t lost = 0;                   // at least: those of which a trace was found
};

// For a copy that nobody else uses, whose seals are right, but of whose rows any may be missing,
// old, or back after an erase. Renumbers it, too. Jobs of format 1 are left to the upgrade, and
// not counted.
Result<RepairResult> mend_copy(Store& copy);

}  // namespace headrace::job
