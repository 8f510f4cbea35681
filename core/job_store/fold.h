// Folding a chapter: its rows of standings become one, and what has been kept long enough goes.
//
// A pure function of a snapshot. What it says can be written at any later time, whatever has happened in the
// chapter since: the new row takes the place of the newest that it has seen, and jobs that have ended don't
// change. Only two folds of one chapter must not overlap.
#pragma once

#include <array>

#include "core/job_store/chapter.h"
#include "core/store/batch.h"

namespace headrace::job {

// What is kept of jobs that have ended, each for a time of its own.
enum Kept : std::uint8_t { kSucceeded, kFailed, kIds };
inline constexpr std::array<Kept, 3> kAllKept{kSucceeded, kFailed, kIds};
inline Kept kept_as(JobState state) { return state == JobState::kSucceeded ? kSucceeded : kFailed; }
inline Kept kept_as(const Standing& ended) { return ended.purged ? kIds : kept_as(ended.state); }

using Stamps = std::array<StoreTime, kAllKept.size()>;  // by Kept
inline constexpr Stamps kNoStamps{StoreTime::max(), StoreTime::max(), StoreTime::max()};

struct Folded {
  WriteBatch batch;
  std::size_t rows_less = 0;  // of standings
  Stamps oldest = kNoStamps;  // of what stays
};

// What ended before its stamp in `keep_from` goes. kStore.
Result<Folded> fold(JobReader& reader, std::uint64_t chapter, const Stamps& keep_from);

}  // namespace headrace::job
