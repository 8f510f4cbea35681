#include "core/job_store/mend.h"

#include <bitset>
#include <map>
#include <tuple>

#include "core/job_store/journal.h"
#include "core/job_store/rows.h"
#include "core/store/quarantine.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

// Builds the single row of standings that a segment has after the repair.
class OnlyRow final {
 public:
  void add(const Standing& job, BytesView tail) {
    if (row_.empty()) wire::Writer(row_).boolean(true);
    Bytes entry;
    encode_standing(entry, job, tail);
    append_entry(row_, job.number, entry);
  }
  void put(WriteBatch& batch, const Segment& segment) const {
    if (row_.empty()) return;
    const auto serial = segment.serials().empty() ? 0 : segment.serials().front();
    record::put(batch, keys::standings({segment.number(), serial}), kRecordVersion, row_);
  }

 private:
  Bytes row_;
};

// The surviving parts of a segment, by slot.
struct Remains {
  std::bitset<kSegmentJobs> jobs, unfinished, contents;
  bool whole = false;  // The oldest row of standings was found.

  void add(const Standing& job) {
    jobs[slot_of(job.number)] = true;
    unfinished[slot_of(job.number)] = !is_terminal(job.state);
    if (!job.purged) contents[job.row] = true;
  }
  bool needs(keys::Space space, unsigned slot, BytesView sealed) const {
    if (space == keys::Space::kContents) return contents[slot];
    if (space != keys::Space::kUnique) return jobs[slot];
    auto in = body_of(sealed);
    in.text(SIZE_MAX);
    in.id<JobId>();
    return unfinished[slot] || StoreTime{in.i64()} != StoreTime::max();
  }
};

constexpr const char* kStray = "its job is lost";

class CopyMender final {
 public:
  CopyMender(Store& copy, const Snapshot& rows) : copy_(copy), rows_(rows), reader_(rows) {}

  Result<RepairResult> run(bool was_sound) {
    using enum keys::Space;
    // Lane numbers are reused, so an old row or standing could name another topic.
    walk(kLane, [&](BytesView key, BytesView) { batch().erase(key); });
    // The index may lack a job that was erased and has reappeared.
    walk(kTagIndex, [&](BytesView key, BytesView) { batch().erase(key); });
    walk(kStandings, [&](BytesView key, BytesView sealed) { take_standings(key, sealed); });
    // The next opening erases the rows of an incomplete add. After damage, they may be lost jobs.
    const auto head = read_body(rows_, keys::meta("jobs")).value_or(std::nullopt);
    const auto incomplete =
        was_sound && head ? std::max(wire::Reader(*head).u64(), next_job_) : UINT64_MAX;
    walk(kContents, [&](BytesView key, BytesView sealed) {
      if (keys::parse_contents(key).value_or(0) < incomplete) count_lost(key, sealed);
    });
    for (const auto space : {kContents, kErrors, kNotes, kUnique, kPayload, kResult}) {
      walk(space, [&](BytesView key, BytesView sealed) {
        const auto job = keys::KeyReader(key, space).u64();
        highest_ = std::max(highest_, job);
        if (job >= incomplete || remains_[segment_of(job)].needs(space, slot_of(job), sealed))
          return;
        quarantine(batch(), key, sealed, kStray);
      });
    }
    mend_workflows();
    put_head();
    write();
    if (!good_) return fail(good_.error());
    return counts_;
  }

 private:
  WriteBatch& batch() { return turn_.batch(Level::kOs); }
  void write() {
    for (const auto& commit : turn_.end().commits) {
      if (good_) good_ = copy_.write(commit.batch, false);
    }
  }
  void walk(keys::Space space, const std::function<void(BytesView, BytesView)>& use) {
    if (!good_) return;
    good_ = each_row(rows_, keys::space(space), [&](BytesView key, BytesView sealed) {
      use(key, sealed);
      if (batch().bytes() > limits::kCommitBytes / 2) write();
      return good_;
    });
  }

  void take_standings(BytesView key, BytesView sealed) {
    const auto row = keys::parse_standings(key);
    if (!row) return quarantine(batch(), key, sealed, "its key is malformed");
    highest_ = std::max(highest_, row->serial);
    const auto [at, newest] = remains_.try_emplace(row->segment);
    Remains& remains = at->second;
    remains.whole = remains.whole || body_of(sealed).boolean();
    Segment& segment = reader_.segment(row->segment);
    OnlyRow only;
    if (newest) {
      segment.each([&](const Standing& standing, BytesView tail) {
        Job job;
        static_cast<Standing&>(job) = standing;
        if (!job.purged && !take_job(job)) return;
        only.add(job, tail);
        remains.add(job);
        next_job_ = job.number + 1;
      });
    }
    if (segment.fault()) quarantine(batch(), key, sealed, segment.fault()->message);
    batch().erase(key);
    only.put(batch(), segment);
  }

  bool take_job(Job& job) {
    if (const auto read = reader_.topic(job); !read) good_ = fail(read.error());
    if (!reader_.contents(job)) {
      ++counts_.lost;
      return false;
    }
    if (job.foreign_id) put_number(batch(), keys::job_id(job.id), job.number);
    if (is_terminal(job.state)) {
      ++counts_.ended;
      if (!reader_.result(job)) ++counts_.without_result;
      return true;
    }
    ++counts_.unfinished;
    if (!reader_.payload(job)) ++counts_.without_payload;
    const auto [lane, fresh] = lanes_.try_emplace(
        {job.topic, job.priority, job.extras->queue, job.extras->key}, lanes_.size());
    job.lane = lane->second;
    if (fresh) Journal::put_lane(turn_, job.lane, job.lane_name());
    return true;
  }

  // If other jobs use the row, a job without a standing has usually just passed its retention.
  void count_lost(BytesView key, BytesView sealed) {
    const auto first = keys::parse_contents(key).value_or(0);
    const Remains& remains = remains_[segment_of(first)];
    if (remains.whole && remains.contents[slot_of(first)]) return;
    each_entry(body_of(sealed), [&](unsigned slot, BytesView) {
      if (!remains.jobs[slot]) ++counts_.lost;
    });
  }

  // Only an outcome leads to its large result, so nothing else would erase that row.
  void mend_workflows() {
    using enum keys::Space;
    walk(kPartResult, [&](BytesView key, BytesView sealed) {
      const auto outcome = rows_.get(static_cast<char>(kPartOutcome) + Bytes(key.substr(1)));
      if (!outcome) good_ = fail(outcome.error());
      if (outcome && !*outcome) quarantine(batch(), key, sealed, "its outcome is lost");
    });
  }

  // With an outdated header row, the next opening would mistake newer jobs for an incomplete add.
  void put_head() {
    const auto view = keys::view(highest_ >> Numbering::kBits);
    if (highest_ != 0 && !rows_.get(view).value_or(std::nullopt)) put_number(batch(), view, 0);
    const auto head = read_body(rows_, keys::meta("jobs"));
    if (!head) good_ = fail(head.error());
    if (!head || !*head) return;
    wire::Reader in(**head);
    const auto next = std::max(in.u64(), next_job_);
    Bytes body;
    wire::Writer(body).u64(next).raw(in.rest());
    record::put(batch(), keys::meta("jobs"), kRecordVersion, body);
  }

  Store& copy_;
  const Snapshot& rows_;
  JobReader reader_;
  Turn turn_{Now{}};
  Result<void> good_;
  RepairResult counts_;
  std::map<std::uint64_t, Remains> remains_;  // by segment
  std::map<std::tuple<std::string, std::uint8_t, std::string, std::string>, LaneNumber> lanes_;
  std::uint64_t highest_ = 0;  // The highest job number or row serial.
  std::uint64_t next_job_ = 0;
};

// Returns whether the copy has jobs of format 1. If it has, this restores a lost counter of format
// 1, because that row starts the upgrade.
Result<bool> keep_upgrade_due(Store& copy, const Snapshot& rows) {
  const auto counter = rows.get(keys::format1::job_numbers());
  if (!counter) return fail(counter.error());
  if (*counter) return true;
  const auto last = rows.cursor();
  last->seek_before(keys::Key(keys::format1::kJob).u64(UINT64_MAX));
  if (!last->valid() || !keys::in_space(last->key(), keys::format1::kJob)) return false;
  const auto head = rows.get(keys::meta("jobs"));
  if (!head) return fail(head.error());
  if (*head) return false;  // These rows are leftovers of an upgrade.
  WriteBatch batch;
  put_number(batch, keys::format1::job_numbers(),
             keys::KeyReader(last->key(), keys::format1::kJob).u64());
  return copy.write(batch, false).map([] { return true; });
}

}  // namespace

Result<std::uint64_t> mend_segment(Turn& turn, const Snapshot& snapshot, std::uint64_t number) {
  JobReader reader(snapshot);
  Segment& segment = reader.segment(number);
  OnlyRow only;
  Remains remains;
  segment.each([&](const Standing& job, BytesView tail) {
    only.add(job, tail);
    remains.add(job);
  });
  if (auto status = reader.status(); !status) return fail(status.error());

  std::uint64_t rows = 0;
  const auto at = snapshot.cursor();
  WriteBatch together;  // Atomic, since a surviving older standing could run a job again.
  const auto prefix = keys::Key(keys::Space::kStandings).u64(number);
  for (at->seek(prefix); at->valid() && at->key().starts_with(prefix.view()); at->next(), ++rows) {
    quarantine(together, at->key(), at->value(), "a record of the same group of jobs is damaged");
  }
  if (auto status = at->status(); !status) return fail(status.error());
  only.put(together, segment);
  for (const auto space : {keys::Space::kContents, keys::Space::kUnique}) {
    const auto end = keys::Key(space).u64(job_at(number + 1, 0));
    for (at->seek(keys::Key(space).u64(job_at(number, 0))); at->valid() && at->key() < end.view();
         at->next()) {
      if (remains.needs(space, slot_of(keys::KeyReader(at->key(), space).u64()), at->value()))
        continue;
      WriteBatch one;
      quarantine(one, at->key(), at->value(), kStray);
      turn.batch_with_room(Level::kOs, one.bytes()).append(one);
      ++rows;
    }
  }
  turn.batch_with_room(Level::kOs, together.bytes()).append(together);
  return rows;
}

Result<RepairResult> mend_copy(Store& copy, bool was_sound) {
  const auto rows = copy.snapshot();
  if (!rows) return fail(rows.error());
  const auto old = keep_upgrade_due(copy, **rows);
  if (!old) return fail(old.error());
  auto mended = *old ? RepairResult{} : CopyMender(copy, **rows).run(was_sound);
  if (!mended) return mended;
  if (auto renumbered = renumber_copy(copy); !renumbered) return fail(renumbered.error());
  return mended;
}

}  // namespace headrace::job
