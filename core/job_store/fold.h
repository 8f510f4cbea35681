// Folds (compacts) a segment: merges its rows of standings, and erases jobs past their retention.
//
// A pure function of a snapshot. The result can be written at any later time, whatever has happened
// in the segment since. The new row replaces the newest row of the snapshot, and jobs past their
// retention do not change. But two folds of one segment must not overlap.
#pragma once

#include "core/job_store/history.h"
#include "core/job_store/segment.h"
#include "core/store/batch.h"

namespace headrace::job {

struct CompactedRows {
  WriteBatch batch;
  std::size_t rows_less = 0;               // How many rows of standings are erased.
  StoreTime oldest_id = StoreTime::max();  // The oldest stamp of the IDs that outlast their jobs.
  std::vector<JobId> moved_ids;            // Erase these, unless their jobs have come back since.
};

// Erases the jobs that `horizon` does not show. Fails with kStore.
Result<CompactedRows> fold(JobReader& reader, std::uint64_t segment,
                           const RetentionCutoff& horizon);

}  // namespace headrace::job
