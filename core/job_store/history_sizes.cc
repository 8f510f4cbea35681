#include "core/job_store/history_sizes.h"

#include <algorithm>
#include <functional>

#include "core/job_store/segment.h"

namespace headrace::job {
namespace {

// A damaged job counts with the parts that can be read.
std::uint64_t stored_bytes(JobReader& reader, const Standing& standing) {
  constexpr std::uint64_t kStateAndIndexBytes = 256;
  Job job;
  static_cast<Standing&>(job) = standing;
  if (reader.topic(job).value_or(std::nullopt)) static_cast<void>(reader.contents(job));
  static_cast<void>(reader.errors(job).and_then([&] { return reader.notes(job); }));
  const bool has_payload_rows = job.payload_apart() && job.state != JobState::kSucceeded;
  return kStateAndIndexBytes + (job.memory() - sizeof(Job)) + job.result_bytes +
         (has_payload_rows ? job.payload_bytes : 0);
}

}  // namespace

Result<void> HistorySizes::read(const Snapshot& store, const std::vector<std::uint64_t>& segments,
                                const RetentionCutoff& horizon) {
  JobReader reader(store);
  for (const auto segment : segments) {
    reader.segment(segment).each([&](const Standing& job, BytesView) {
      if (!is_terminal(job.state) || !horizon.shows(job)) return;
      const auto bytes = stored_bytes(reader, job);
      job.unhandled() ? void(failure_bytes += bytes) : results.push_back({job.stamp, bytes});
    });
    if (auto status = reader.status(); !status) return status;
    next = job_at(segment + 1, 0);
  }
  return {};
}

void HistorySizes::append(const HistorySizes& later) {
  results.insert(results.end(), later.results.begin(), later.results.end());
  failure_bytes += later.failure_bytes;
  next = later.next;
}

HistorySizes::Cut HistorySizes::cut_to(std::uint64_t bytes) && {
  std::uint64_t used = failure_bytes;
  for (const Entry& entry : results) used += entry.bytes;
  if (used <= bytes) return {};
  std::ranges::sort(results, std::less(), &Entry::finished);
  Cut cut;
  for (const Entry& entry : results) {
    if (used <= bytes && entry.finished > cut.after) break;
    used -= entry.bytes;
    cut = {entry.finished, cut.dropped + 1};
  }
  return cut;
}

}  // namespace headrace::job
