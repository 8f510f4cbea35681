// Folding a segment: its rows of standings become one, and what has been kept long enough goes.
//
// A pure function of a snapshot. What it says can be written at any later time, whatever has happened in the
// segment since: the new row takes the place of the newest that it has seen, and jobs beyond the horizon don't
// change. Only two folds of one segment must not overlap.
#pragma once

#include "core/job_store/history.h"
#include "core/job_store/segment.h"
#include "core/store/batch.h"

namespace headrace::job {

struct CompactedRows {
  WriteBatch batch;
  std::size_t rows_less = 0;               // of standings
  StoreTime oldest_id = StoreTime::max();  // of those that stay without their jobs
  std::vector<JobId> moved_ids;            // to be erased, unless their jobs have come back since
};

// What `horizon` does not show goes. kStore.
Result<CompactedRows> fold(JobReader& reader, std::uint64_t segment,
                           const RetentionCutoff& horizon);

}  // namespace headrace::job
