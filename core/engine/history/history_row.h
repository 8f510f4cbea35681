// One row of the stored history: the job counts of an owner during some consecutive intervals.
// docs/internals/store.md describes the bytes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/call/activity_calls.h"

namespace headrace::history {

struct OwnerCounts {
  call::HistoryCounts total{};
  std::map<std::string, call::HistoryCounts> queues{};

  // Adds the finished and retried jobs of `later`, and takes its waiting and running jobs. Queues
  // whose counts are all zero are left out, and so are queues beyond limits::kHistoryQueues.
  void append(const OwnerCounts& later);
  // Only the waiting and running jobs.
  OwnerCounts levels() const;
  bool operator==(const OwnerCounts&) const = default;
};

struct HistoryRow {
  std::uint64_t first = 0;      // The number of the first interval.
  std::uint64_t intervals = 1;  // More than one only if nothing has changed during them.
  OwnerCounts counts{};

  // An empty name stands for all queues together.
  call::HistorySpan span_of(const std::string& queue) const;
};

Bytes encode_row(const HistoryRow& row);
// Returns nothing if `body` is malformed. With `only`, the row has at most the queue of that name.
std::optional<HistoryRow> decode_row(BytesView body, const std::string* only = nullptr);

}  // namespace headrace::history
