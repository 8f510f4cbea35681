#include "tools/sim/checks/shadow.h"

#include "core/base/check.h"
#include "core/job_store/segment.h"
#include "core/job_store/rows.h"

namespace headrace::sim {

const Shadow::Row* Shadow::Image::find(const JobId& id) const {
  const auto number = numbers.find(id);
  if (number == numbers.end()) return nullptr;
  const auto row = jobs.find(number->second);
  return row == jobs.end() ? nullptr : &row->second;
}

void Shadow::write(const WriteBatch& batch) {
  apply(written_, batch, on_row_);
  unsynced_.push_back(batch);
}

void Shadow::sync() {
  for (const auto& batch : unsynced_) apply(synced_, batch, {});
  unsynced_.clear();
}

void Shadow::rebuild(const Snapshot& found) {
  // What was once on record was, whatever became of it.
  const auto told = std::move(written_);
  const auto told_for_good = std::move(synced_);
  written_ = {};
  const auto cursor = found.cursor();
  for (const auto space : {keys::Space::kContents, keys::Space::kStandings}) {
    for (cursor->seek(keys::space(space)); cursor->valid(); cursor->next()) {
      if (!keys::in_space(cursor->key(), space)) break;
      put(written_, cursor->key(), cursor->value(), {});
    }
  }
  synced_ = written_;
  written_.answered.insert(told.answered.begin(), told.answered.end());
  written_.dispatched.insert(told.dispatched.begin(), told.dispatched.end());
  synced_.answered.insert(told_for_good.answered.begin(), told_for_good.answered.end());
  synced_.dispatched.insert(told_for_good.dispatched.begin(), told_for_good.dispatched.end());
  unsynced_.clear();
}

void Shadow::apply(Image& image, const WriteBatch& batch, const OnRow& on_row) {
  batch.each([&](BytesView key, BytesView value) { put(image, key, value, on_row); },
             [&](BytesView key) {
               const auto first = keys::parse_contents(key);
               if (!first) return;
               std::erase_if(image.jobs, [&](const auto& job) { return image.contents.at(job.first).first == *first; });
             });
}

void Shadow::put(Image& image, BytesView key, BytesView value, const OnRow& on_row) {
  if (const auto first = keys::parse_contents(key)) {
    job::each_entry(job::body_of(value), [&](unsigned slot, BytesView entry) {
      const auto number = job::job_at(job::segment_of(*first), slot);
      image.contents[number] = {*first, wire::Reader(entry).id<JobId>()};
      if (job::Job job; job::decode_contents(entry, job)) image.tags[number] = tag_of(job.params);
    });
  }
  const auto at = keys::parse_standings(key);
  if (!at) return;
  auto in = job::body_of(value);
  in.boolean();
  const bool whole = job::each_entry(in, [&](unsigned slot, BytesView entry) {
    const auto number = job::job_at(at->segment, slot);
    job::Standing job;
    BytesView tail;
    HEADRACE_CHECK(job::decode_standing(entry, job, tail));
    if (job.dispatch) image.dispatched.insert(job.dispatch->token);
    if (job.answered.life != 0) image.answered.insert(job.answered);
    const auto before = image.jobs.find(number);
    if (before != image.jobs.end() && before->second.serial > at->serial) return;
    if (job.purged) image.contents[number] = {0, JobId::from_raw(tail)};
    Row row{image.contents.at(number).second,
            job.state,
            at->serial,
            Bytes(entry),
            job.extended->moved,
            job.extended->retried_as.has_value(),
            job.extended->stop_cause == FactKind::kStopped,
            !job.extended->done_by.is_zero()};
    if (on_row && !job.purged)
      on_row(before == image.jobs.end() ? nullptr : &before->second, number, row);
    image.active.erase(number);
    if (job.dispatch) image.active[number] = job.dispatch->token;
    image.numbers[row.id] = std::max(image.numbers[row.id], number);
    image.jobs[number] = std::move(row);
  });
  HEADRACE_CHECK(whole);
}

WriteBatch Shadow::row_of(const job::Standing& job) {
  Bytes entry, row;
  job::encode_standing(entry, job, {});
  wire::Writer(row).boolean(false);
  job::append_entry(row, job.number, entry);
  WriteBatch batch;
  record::put(batch, keys::standings({job::segment_of(job.number), UINT64_MAX}), job::kRecordVersion, row);
  return batch;
}

}  // namespace headrace::sim
