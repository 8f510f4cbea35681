// What a node's ProgressReport proves about the disk of its store. A pure function.
#pragma once

#include <algorithm>

#include "core/peer/stalls.h"
#include "core/peer/write_watch.h"

namespace headrace::progress {

enum class Disk : std::uint8_t { kWorks, kHangs, kUnknown };

inline Disk judge_disk(const call::ProgressReport& report) {
  if (report.last_sync && *report.last_sync < kSyncIsFresh) return Disk::kWorks;
  const auto stalls = find_stalls(report, kUsualMaxWait);
  return std::ranges::count(stalls, Part::kStore, &Stall::part) > 0 ? Disk::kHangs : Disk::kUnknown;
}

}  // namespace headrace::progress
