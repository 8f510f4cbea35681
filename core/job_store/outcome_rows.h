// The stored outcomes of a workflow's parts. Each outcome has one row under its parent's wait key.
// A large result has a second row, so that opening the store reads only small rows.
//
// The functions for reading block on the disk, and fail with kStore.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "core/call/workflow/calls.h"
#include "core/store/store.h"

namespace headrace::job {

// Returns whether the outcome has a second row.
bool put_outcome_rows(WriteBatch& batch, const JobId& key, const PartOutcome& outcome);
void erase_outcome_rows(WriteBatch& batch, const JobId& key, std::uint32_t index, bool has_second);

// Visits every outcome, without its large result. Returns the number of damaged rows.
using VisitOutcome = std::function<void(const JobId& key, const PartOutcome&, bool has_second)>;
Result<std::uint64_t> each_outcome(const Snapshot& snapshot, const VisitOutcome& visit);

// Reads outcomes until their size has reached a budget.
class OutcomeReader final {
 public:
  OutcomeReader(const Snapshot& snapshot, std::size_t bytes)
      : snapshot_(snapshot), cursor_(snapshot.cursor()), bytes_left_(bytes) {}

  // Appends the outcomes of the first `indexes`, which must ascend, and returns how many indexes
  // that covers. An outcome that is missing is left out. A damaged result becomes the state ERROR.
  Result<std::size_t> read(const JobId& key, std::span<const std::uint32_t> indexes,
                           std::vector<PartOutcome>& outcomes);
  bool found_damage() const { return found_damage_; }

 private:
  Result<void> read_result(const JobId& key, PartOutcome& outcome);

  const Snapshot& snapshot_;
  std::unique_ptr<Cursor> cursor_;
  std::size_t bytes_left_;
  bool found_damage_ = false;
};

}  // namespace headrace::job
