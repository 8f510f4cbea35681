// HistorySizes: the disk space of retained jobs, with which a retiring owner decides how many results
// fit at its successor. A value for any thread. Each job takes 16 bytes.
#pragma once

#include <vector>

#include "core/job_store/history.h"
#include "core/store/store.h"

namespace headrace::job {

struct HistorySizes {
  struct Entry {
    StoreTime finished{};
    std::uint64_t bytes = 0;
  };
  struct Cut {
    StoreTime after = StoreTime::min();  // The jobs that have finished after this time fit.
    std::uint64_t dropped = 0;
  };

  std::vector<Entry> results{};
  std::uint64_t failure_bytes = 0;  // Of the unhandled failures, which are never dropped.
  std::uint64_t next = 0;           // The first job number that has not been measured.
  bool is_complete = false;

  // Adds the retained jobs of these segments, which must ascend. Fails with kStore.
  Result<void> read(const Snapshot& store, const std::vector<std::uint64_t>& segments,
                    const RetentionCutoff& horizon);
  void append(const HistorySizes& later);
  Cut cut_to(std::uint64_t bytes) &&;
};

}  // namespace headrace::job
