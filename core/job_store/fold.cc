#include "core/job_store/fold.h"

#include <algorithm>
#include <bitset>

#include "core/job_store/ids/tombstones.h"
#include "core/job_store/rows.h"

namespace headrace::job {
namespace {

void erase_own_rows(WriteBatch& batch, const Standing& job) {
  if (job.erred) batch.erase(keys::errors(job.number));
  if (job.extended->noted) batch.erase(keys::notes(job.number));
  if (job.result_apart()) erase_pieces(batch, keys::result(job.number), job.result_bytes);
  if (job.payload_apart() && job.state != JobState::kSucceeded) {
    erase_pieces(batch, keys::payload(job.number), job.payload_bytes);
  }
}

class Folder final {
 public:
  Folder(JobReader& reader, const RetentionCutoff& horizon) : reader_(reader), horizon_(horizon) {}

  void take(const Standing& job, BytesView tail) {
    if (job.purged ? job.stamp > horizon_.ids_gone || has_moved_away(job) : horizon_.shows(job))
      return keep(job, tail);
    if (job.purged) return forget_id(job, JobId::from_raw(tail));
    erase_own_rows(folded_.batch, job);
    left_[job.row] = true;
    if (job.foreign_id || has_moved_away(job)) keep_id(job);
  }

  Result<CompactedRows> finish(const Segment& segment) {
    if (segment.fault()) return fail(*segment.fault());
    if (!read_) return fail(read_.error());
    for (unsigned slot = 0; slot < kSegmentJobs; ++slot) {
      if (left_[slot] && !used_[slot])
        folded_.batch.erase(keys::contents(job_at(segment.number(), slot)));
    }
    for (const auto serial : segment.serials()) {
      const auto key = keys::standings({segment.number(), serial});
      if (!row_.empty() && serial == segment.serials().front()) {
        record::put(folded_.batch, key, kRecordVersion, row_);
      } else {
        folded_.batch.erase(key);
        ++folded_.rows_less;
      }
    }
    return std::move(folded_);
  }

 private:
  void keep(const Standing& job, BytesView tail) {
    if (row_.empty()) wire::Writer(row_).boolean(true);
    entry_.clear();
    encode_standing(entry_, job, tail);
    append_entry(row_, job.number, entry_);
    if (!job.purged) used_[job.row] = true;
    if (job.purged && !has_moved_away(job))
      folded_.oldest_id = std::min(folded_.oldest_id, job.stamp);
  }

  void forget_id(const Standing& job, const JobId& id) {
    // In these two cases, the row may belong to a job that has arrived since.
    if (!job.extended->moved && !job.extended->id_from_tenant)
      return folded_.batch.erase(keys::job_id(id));
    if (reader_.number_of(id) == job.number) folded_.moved_ids.push_back(id);
  }

  // Keeps the ID of an erased job, because the caller may still repeat the add.
  void keep_id(const Standing& ended) {
    if (const auto topic = reader_.topic(ended); topic && !*topic)
      return;  // The job is damaged, so the row of its ID stays.
    Job job;
    static_cast<Standing&>(job) = ended;
    if (read_) read_ = reader_.contents(job);
    take(id_standing(job), job.id.raw());
  }

  JobReader& reader_;
  const RetentionCutoff& horizon_;
  Result<void> read_;
  CompactedRows folded_;
  Bytes row_, entry_;
  std::bitset<kSegmentJobs> left_, used_;  // Contents rows that a job has left, and rows in use.
};

}  // namespace

Result<CompactedRows> fold(JobReader& reader, std::uint64_t number,
                           const RetentionCutoff& horizon) {
  Folder folder(reader, horizon);
  Segment& segment = reader.segment(number);
  segment.each([&](const Standing& job, BytesView tail) { folder.take(job, tail); });
  return folder.finish(segment);
}

}  // namespace headrace::job
