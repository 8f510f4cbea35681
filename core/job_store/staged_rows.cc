#include "core/job_store/staged_rows.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/job_store/rows.h"
#include "core/job_store/segment.h"

namespace headrace::job {
namespace {

// A row of this size is as cheap to write as a larger one, and as cheap to read as a single job.
constexpr std::size_t kContentsBytes = 4096;

}  // namespace

std::size_t put_piece(Turn& turn, const keys::Key& first, unsigned n, BytesView whole) {
  const auto piece = whole.substr(n * kPieceBytes, kPieceBytes);
  record::put(turn.batch_with_room(Level::kOs, piece.size()), keys::piece(first, n), kRecordVersion,
              piece);
  return piece.size();
}

std::size_t ContentsWriter::add(Turn& turn, Job& job) {
  entry_.clear();
  encode_contents(entry_, job);
  if (segment_of(job.number) != segment_of(first_) || row_.size() + entry_.size() > kContentsBytes)
    flush(turn);
  if (row_.empty()) first_ = job.number;
  HEADRACE_CHECK(job.number >= first_);
  append_entry(row_, job.number, entry_);
  job.row = slot_of(first_);
  if (job.foreign_id) put_number(ids_, keys::job_id(job.id), job.number);
  return entry_.size();
}

void ContentsWriter::flush(Turn& turn) {
  if (row_.empty()) return;
  WriteBatch& batch = turn.batch_with_room(Level::kOs, row_.size() + ids_.bytes());
  record::put(batch, keys::contents(first_), kRecordVersion, row_);
  batch.append(ids_);
  if (undo_ != nullptr) {
    // The IDs go first, because the cleanup after a crash finds the IDs through the contents.
    ids_.each([this](BytesView key, BytesView) { undo_->erase(key); }, [](BytesView) {});
    undo_->erase(keys::contents(first_));
  }
  row_.clear();
  ids_.clear();
}

void StagedAdd::discard(Turn& turn) {
  is_discarded = true;
  undo.each([](BytesView, BytesView) {},
            [&](BytesView key) { turn.batch_with_room(Level::kOs, key.size()).erase(key); });
  undo.clear();
}

void StagedRows::before_id(Turn& turn, const JobId& id) {
  for (StagedAdd* add : adds) {
    const auto& ids = add->ids;
    if (ids.empty() || id < ids.front() || id > ids.back() || !std::ranges::binary_search(ids, id))
      continue;
    add->lost_an_id = true;
    add->discard(turn);
  }
}

void StagedRows::before_number(Turn& turn, std::uint64_t job) {
  if (!adds.empty() && job >= adds.front()->first) adds.front()->discard(turn);
}

bool StagedRows::before_change(Turn& turn, std::uint64_t job) {
  if (result == nullptr || result->job != job) return false;
  if (result->is_claimed) return true;
  erase_pieces(turn.batch(Level::kOs), keys::result(job), result->pieces * kPieceBytes);
  std::exchange(result, nullptr)->is_discarded = true;
  return false;
}

Bytes StagedRows::claim_result(BytesView bytes) const {
  if (result == nullptr || bytes.data() != result->bytes.data() || !result->is_written())
    return Bytes(bytes);
  result->is_claimed = true;
  return std::move(result->bytes);
}

}  // namespace headrace::job
