// A segment holds the jobs of 256 consecutive numbers, each in its slot. A turn writes one row of
// new standings (state records) for each segment that it changed. So a job is found by its number
// alone, without an index.
//
// A segment's rows are sorted newest first, and the oldest row is flagged. A scan ends there, and
// so never steps over erased rows. Used by the thread that has the snapshot.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/job_store/record.h"
#include "core/store/store.h"

namespace headrace::job {

inline constexpr unsigned kSegmentJobs = 256;
constexpr std::uint64_t segment_of(std::uint64_t job) { return job / kSegmentJobs; }
constexpr std::uint8_t slot_of(std::uint64_t job) { return static_cast<std::uint8_t>(job); }
constexpr std::uint64_t job_at(std::uint64_t segment, unsigned slot) {
  return segment * kSegmentJobs + slot;
}

// Rows of contents and of standings are lists of entries. For each slot, the last entry counts.
inline void append_entry(Bytes& row, std::uint64_t job, BytesView entry) {
  wire::Writer(row).u64(slot_of(job)).bin(entry);
}
// Calls use(slot, entry) for the rest of `in`. Returns false if that is malformed.
template <typename Use>
bool each_entry(wire::Reader in, Use&& use) {
  while (!in.at_end()) {
    const auto slot = static_cast<unsigned>(in.u64(kSegmentJobs - 1));
    const auto entry = in.bin(SIZE_MAX);
    if (in.ok()) use(slot, entry);
  }
  return in.ok();
}

// The standings of one segment. Rows are read only as far as needed.
class Segment final {
 public:
  // `at` must point to the segment's newest row. The Segment moves that cursor.
  Segment(Cursor& at, std::uint64_t number) : at_(at), number_(number) {}

  std::uint64_t number() const { return number_; }
  // Returns whether the job exists. Fails with kStore if a row that may have its standing is
  // unreadable, because an older standing could run the job a second time.
  Result<bool> standing(unsigned slot, Standing& standing, BytesView& tail);
  // Calls `use` for each standing that is known to be the newest, in the order of the job numbers.
  void each(const std::function<void(const Standing&, BytesView tail)>& use);
  // Valid after each(): the serials of the rows, newest first, and why some rows are missing.
  const std::vector<std::uint64_t>& serials() const { return serials_; }
  const std::optional<Error>& fault() const { return fault_; }

 private:
  void read_row();
  void found_damaged();

  Cursor& at_;
  std::uint64_t number_;
  bool over_ = false;
  std::optional<Error> fault_;
  std::deque<Bytes> rows_;
  std::vector<std::uint64_t> serials_;
  std::array<BytesView, kSegmentJobs> entries_{};
};

// Reads jobs from a snapshot. Consecutive jobs are cheapest. Errors have the code kStore.
class JobReader final {
 public:
  explicit JobReader(const Snapshot& snapshot) : snapshot_(snapshot) {}

  // Valid until another segment is requested. Seeking a segment without rows may take long.
  Segment& segment(std::uint64_t number);
  // Fails if the last segment's fault was a disk error, which may be transient.
  Result<void> status() const { return cursor_->status(); }
  // Reads only the standing and a small result. Null if there is no such job.
  Result<JobPtr> standing(std::uint64_t number);
  // Reads everything but a large payload or result.
  Result<JobPtr> job(std::uint64_t number);
  // Returns 0 if no row has that ID.
  Result<std::uint64_t> number_of(const JobId& id) const;

  // Empty if the job's row is damaged. Valid until the next call.
  Result<std::optional<std::string_view>> topic(const Standing& job);
  // Each of these adds one part to a job that already has its standing.
  Result<void> contents(Job& job);
  Result<void> errors(Job& job) const;
  Result<void> notes(Job& job) const;
  // These two fail with kNotFound if the data is permanently missing or damaged.
  Result<void> payload(Job& job) const;
  Result<void> result(Job& job) const;

 private:
  Result<std::optional<Bytes>> seek_row(BytesView key, bool follows);
  Result<BytesView> entry_of(const Standing& job);

  const Snapshot& snapshot_;
  std::unique_ptr<Cursor> cursor_, rows_;  // Over the standings, and over the contents.
  std::optional<Segment> segment_;
  std::optional<std::uint64_t> row_;  // The first job in row_bytes_.
  Bytes row_bytes_;
  std::array<BytesView, kSegmentJobs> contents_{};
};

}  // namespace headrace::job
