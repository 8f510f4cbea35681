// A segment: the jobs of 256 numbers in a row, each at its slot. A turn writes one row for each segment in
// which it changed something, with the new standings; so whatever is known of a job is found by its number,
// from the rows alone.
//
// A segment's rows lie newest first, and its oldest says that it is: a walk ends there, and never steps over
// what was erased behind it. For the thread that has the snapshot.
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

// Rows of contents and of standings are lists of entries; of two for one slot the later counts.
inline void append_entry(Bytes& row, std::uint64_t job, BytesView entry) {
  wire::Writer(row).u64(slot_of(job)).bin(entry);
}
// Calls use(slot, entry) for what is left of `in`. False if that is malformed.
template <typename Use>
bool each_entry(wire::Reader in, Use&& use) {
  while (!in.at_end()) {
    const auto slot = static_cast<unsigned>(in.u64(kSegmentJobs - 1));
    const auto entry = in.bin(SIZE_MAX);
    if (in.ok()) use(slot, entry);
  }
  return in.ok();
}

// The standings of one segment, read no further than they are asked for.
class Segment final {
 public:
  // `at` stands at its newest row, and is this one's to move.
  Segment(Cursor& at, std::uint64_t number) : at_(at), number_(number) {}

  std::uint64_t number() const { return number_; }
  // Whether there is such a job. kStore if a row that may tell of it can't be read: what an older one says
  // could run it a second time.
  Result<bool> standing(unsigned slot, Standing& standing, BytesView& tail);
  // All that are known for sure, by number.
  void each(const std::function<void(const Standing&, BytesView tail)>& use);
  // After each(): the serial numbers of its rows, newest first, and why some are missing.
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

// Reads jobs; those that follow each other cost least. kStore.
class JobReader final {
 public:
  explicit JobReader(const Snapshot& snapshot) : snapshot_(snapshot) {}

  // Valid until another one is asked for. To seek one that has no rows may take long.
  Segment& segment(std::uint64_t number);
  // Fails if the last segment's fault was the disk's, and may pass.
  Result<void> status() const { return cursor_->status(); }
  // With nothing but its standing and a small result. Null: there is none.
  Result<JobPtr> standing(std::uint64_t number);
  // With all that does not lie apart.
  Result<JobPtr> job(std::uint64_t number);
  // 0: no row has that id.
  Result<std::uint64_t> number_of(const JobId& id) const;

  // Nothing if its row is damaged. Valid until the next call.
  Result<std::optional<std::string_view>> topic(const Standing& job);
  // Each adds to a job that has its standing.
  Result<void> contents(Job& job);
  Result<void> errors(Job& job) const;
  Result<void> notes(Job& job) const;
  // kNotFound: it is missing or damaged, and will stay so.
  Result<void> payload(Job& job) const;
  Result<void> result(Job& job) const;

 private:
  Result<std::optional<Bytes>> seek_row(BytesView key, bool follows);
  Result<BytesView> entry_of(const Standing& job);

  const Snapshot& snapshot_;
  std::unique_ptr<Cursor> cursor_, rows_;  // over standings; contents
  std::optional<Segment> segment_;
  std::optional<std::uint64_t> row_;  // the first job of row_bytes_
  Bytes row_bytes_;
  std::array<BytesView, kSegmentJobs> contents_{};
};

}  // namespace headrace::job
