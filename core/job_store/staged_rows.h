// The rows of a large add or result that are written over several turns, before their standings.
//
// An add's rows have job numbers that the store has not reached yet, and a result's rows belong to
// a running job. After a crash, Journal::sweep() erases both kinds. One thread.
#pragma once

#include <memory>
#include <vector>

#include "core/job_store/record.h"
#include "core/store/keys.h"
#include "core/turn/turn.h"

namespace headrace::job {

// Writes piece `n` of a payload or result, and returns the size of that piece.
std::size_t put_piece(Turn& turn, const keys::Key& first, unsigned n, BytesView whole);

// Packs the contents of consecutive jobs into rows, and writes the rows of their IDs.
class ContentsWriter final {
 public:
  // If `undo` is given, it receives an erase for each row.
  explicit ContentsWriter(WriteBatch* undo = nullptr) : undo_(undo) {}

  // Sets Standing::row, and returns the size of the contents. Numbers must ascend.
  std::size_t add(Turn& turn, Job& job);
  void flush(Turn& turn);

 private:
  WriteBatch* undo_;
  std::uint64_t first_ = 0;  // The first job in row_.
  Bytes row_, entry_;
  WriteBatch ids_;  // The ID rows of the jobs in row_.
};

struct StagedAdd {
  std::vector<JobId> ids{};          // The IDs that the caller has given, sorted.
  std::uint64_t first = UINT64_MAX;  // The number of the first job, once the writing has begun.
  std::vector<std::uint8_t> rows{};  // Standing::row of each number from `first` on.
  WriteBatch undo{};
  bool is_discarded = false;
  bool lost_an_id = false;  // Another job with one of the IDs has been stored.

  // Erases the rows that have been written.
  void discard(Turn& turn);
};

struct StagedResult {
  std::uint64_t job = 0;
  Bytes bytes{};
  unsigned pieces = 0;  // So many have been written.
  bool is_discarded = false;
  bool is_claimed = false;  // The job succeeds with this result.

  bool is_written() const { return pieces * kPieceBytes >= bytes.size(); }
};

// Discards staged rows before the journal writes anything that conflicts with them.
struct StagedRows {
  std::vector<StagedAdd*> adds{};      // The adds that are being staged or wait for that.
  const StagedAdd* landing = nullptr;  // The add whose jobs are being created now.
  StagedResult* result = nullptr;

  void before_id(Turn& turn, const JobId& id);
  void before_number(Turn& turn, std::uint64_t job);
  // Call before a job's outcome or standing is written. True if the job's result has its rows.
  bool before_change(Turn& turn, std::uint64_t job);
  // Returns a job's result. That takes no copy if `bytes` is a view of the staged result.
  Bytes claim_result(BytesView bytes) const;
};

}  // namespace headrace::job
