#include "core/job_store/journal.h"

#include "core/base/check.h"
#include "core/call/fields.h"
#include "core/job_store/mend.h"
#include "core/job_store/rows.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kRowOverhead = 40;
// The standings of the largest add take 2.2 MB on top.
constexpr std::size_t kCollectedBytes = limits::kCommitBytes / 4;

keys::Key head_key() { return keys::meta("jobs"); }

WriteBatch& ahead(Turn& turn, std::size_t bytes) {
  return turn.batch_with_room(Level::kOs, bytes + kRowOverhead);
}

void put_pieces(Turn& turn, const keys::Key& first, BytesView whole) {
  for (unsigned n = 0; n * kPieceBytes < whole.size(); ++n) put_piece(turn, first, n, whole);
}

Result<void> read_lanes(const Snapshot& snapshot, const Journal::Found& found) {
  const auto read = [&](BytesView key, BytesView sealed) -> Result<void> {
    const auto number = keys::parse_lane(key);
    auto in = body_of(sealed);
    LaneName name{in.text(limits::kTopicBytes), static_cast<std::uint8_t>(in.u64(9))};
    if (!in.at_end()) name.queue = in.text(limits::kQueueNameBytes);
    if (!in.at_end()) name.key = in.text(limits::kJobKeyBytes);
    if (number && in.ok()) found.lane(*number, name);  // Otherwise its jobs supply the name.
    return {};
  };
  return each_row(snapshot, keys::space(keys::Space::kLane), read);
}

}  // namespace

Result<void> Journal::open(Turn& turn, const Snapshot& snapshot, const NodeId& node,
                           const Found& found) {
  if (auto opened = numbers_.open(turn, snapshot, node); !opened) return opened;
  const auto head = read_body(snapshot, head_key());
  if (!head) return fail(head.error());
  whole_below_ = numbers_.next(Numbering::kJobs);
  if (*head) {
    wire::Reader in(**head);
    whole_below_ = in.u64();
    written_ = {StoreTime{in.i64()}, in.time()};
    if (!in.ok()) return damaged("the header record of the job store");
  }
  clock_ = StoreClock(written_, turn);
  if (!*head) flush(turn);
  worker_names_.open(snapshot);
  if (auto read = read_lanes(snapshot, found); !read) return read;
  return read_segments(turn, snapshot, found);
}

Result<void> Journal::read_segments(Turn& turn, const Snapshot& snapshot, const Found& found) {
  const auto cursor = snapshot.cursor();
  const auto row = [&] {
    return cursor->valid() ? keys::parse_standings(cursor->key()) : std::nullopt;
  };
  cursor->seek(keys::space(keys::Space::kStandings));
  while (const auto first = row()) {
    Segment segment(*cursor, first->segment);
    std::size_t jobs = 0;
    segment.each([&](const Standing& job, BytesView) {
      ++jobs;
      segments_.add(job);
      if (!is_terminal(job.state)) found.job(job);
      if (job.state > JobState::kSucceeded && job.in_workflow()) found.unsuccessful(job);
    });
    if (auto status = cursor->status(); !status) return status;
    if (segment.fault()) {
      turn.found_damage();
      const auto rows = mend_segment(turn, snapshot, first->segment);
      if (!rows) return fail(rows.error());
      turn.note(LogCode::warning("job.records_quarantined"),
                segment.fault()->message + ": " + std::to_string(jobs) +
                    " of these jobs were recovered, and " + std::to_string(*rows) +
                    " records were moved to quarantine; `headrace store dump` shows them");
      if (jobs > 0) segments_.add_rows(first->segment, 1);
    } else {
      segments_.add_rows(first->segment, segment.serials().size());
    }
    while (row() && row()->segment == first->segment) cursor->next();
  }
  segments_.sort_history();
  segments_.tags().open(turn, snapshot);
  return cursor->status();
}

Result<void> Journal::sweep(Turn& turn, const Snapshot& snapshot,
                            const std::vector<std::uint64_t>& running) const {
  const auto erase_row = [&](BytesView key, BytesView) -> Result<void> {
    ahead(turn, 0).erase(key);
    return {};
  };
  const auto erase_contents = [&](BytesView key, BytesView sealed) {
    each_entry(body_of(sealed), [&](unsigned, BytesView entry) {
      if (Job job; decode_contents(entry, job)) ahead(turn, 0).erase(keys::job_id(job.id));
    });
    return erase_row(key, sealed);
  };
  if (auto swept = each_row(snapshot, keys::contents(whole_below_), erase_contents); !swept)
    return swept;
  if (auto swept = each_row(snapshot, keys::payload(whole_below_), erase_row); !swept) return swept;
  if (auto swept = each_row(snapshot, keys::result(whole_below_), erase_row); !swept) return swept;
  if (auto swept = each_row(snapshot, keys::unique(whole_below_), erase_row); !swept) return swept;
  for (const auto job : running) {
    const auto begun = snapshot.get(keys::result(job));
    if (!begun) return fail(begun.error());
    if (*begun) erase_pieces(ahead(turn, 0), keys::result(job), limits::kResultBytes);
  }
  return {};
}

void Journal::add(Turn& turn, Job& job) {
  if (job.foreign_id) staged_.before_id(turn, job.id);
  if (const StagedAdd* add = staged_.landing) {
    job.row = add->rows.at(job.number - add->first);
  } else {
    staged_.before_number(turn, job.number);
    contents_.add(turn, job);
    if (job.payload_apart()) put_pieces(turn, keys::payload(job.number), job.payload);
  }
  if (is_terminal(job.state)) job.measure();
  put_outcome(turn, job);
  put_standing(turn, job);
  if (job.in_workflow()) segments_.workflows().add(job);
  segments_.tags().add(job);
  segments_.add(job);
}

void Journal::add_alike(Turn& turn, Job& job) {
  const StagedAdd& staged = *staged_.landing;
  job.row = staged.rows[job.number - staged.first];
  if (job.row == slot_of(job.number)) return add(turn, job);
  if (job.foreign_id) staged_.before_id(turn, job.id);
  Bytes& row = standings_.rbegin()->second;
  standing_bytes_ -= row.size();
  append_entry(row, job.number, entry_);
  standing_bytes_ += row.size();
  segments_.tags().add(job);
  segments_.add(job);
}

void Journal::change(Turn& turn, const Job& job) {
  put_standing(turn, job);
  cut(turn);
}

void Journal::failed(Turn& turn, Job& job) {
  put_outcome(turn, job);
  change(turn, job);
}

void Journal::end(Turn& turn, Job& job) {
  job.stamp = segments_.next_stamp(time(turn));
  // The payload is erased now, since the job never runs again and may be retained for long.
  if (job.state == JobState::kSucceeded && job.payload_apart()) {
    erase_pieces(closing_, keys::payload(job.number), job.payload_bytes);
  }
  job.measure();
  put_outcome(turn, job);
  segments_.ended(job);
  change(turn, job);
}

void Journal::remove(Turn& turn, Job& job) {
  segments_.remove(job);
  job.extended.edit().removed = true;
  change(turn, job);
}

void Journal::add_tombstone(Turn& turn, const Job& moved) {
  Job tombstone = id_standing(moved);
  tombstone.stamp = segments_.next_stamp(time(turn));
  staged_.before_id(turn, moved.id);
  if (moved.foreign_id) put_number(closing_, keys::job_id(moved.id), moved.number);
  segments_.add(tombstone);
  put_id_standing(turn, tombstone);
}

void Journal::lift_tombstone(Turn& turn, Job& tombstone) {
  tombstone.extended.edit().travel = {};
  put_id_standing(turn, tombstone);
  segments_.tombstone_lifted(tombstone.number);
}

void Journal::put_id_standing(Turn& turn, Job& purged) {
  purged.level = Level::kOs;
  purged.result = purged.id.raw();
  change(turn, purged);
}

void Journal::put_notes(Job& job) {
  job.extended.edit().noted = true;
  record::put(closing_, keys::notes(job.number), kRecordVersion, call::to_bytes(*job.notes));
}

void Journal::put_outcome(Turn& turn, Job& job) {
  if (job.result_apart() && !staged_.before_change(turn, job.number))
    put_pieces(turn, keys::result(job.number), job.result);
  if (job.erred || job.has_errors()) put_errors(job);
}

void Journal::put_errors(Job& job) {
  job.erred = true;
  entry_.clear();
  encode_errors(entry_, job);
  record::put(closing_, keys::errors(job.number), kRecordVersion, entry_);
}

void Journal::put_standing(Turn& turn, const Job& job) {
  turn.batch(job.level);
  staged_.before_change(turn, job.number);
  if (job.damaged) turn.found_damage();
  Bytes& row = standings_[segment_of(job.number)];
  const auto before = row.size();
  if (row.empty()) {
    wire::Writer(row).boolean(segments_.add_rows(segment_of(job.number), 1));
    standing_bytes_ += kRowOverhead;
  }
  entry_.clear();
  encode_standing(entry_, job, job.result_apart() ? BytesView{} : job.result);
  append_entry(row, job.number, entry_);
  standing_bytes_ += row.size() - before;
}

void Journal::put_lane(Turn& turn, LaneNumber lane, const LaneName& name) {
  Bytes body;
  wire::Writer(body).text(name.topic).u64(name.priority);
  if (!name.queue.empty() || !name.key.empty()) wire::Writer(body).text(name.queue).text(name.key);
  record::put(ahead(turn, body.size()), keys::lane(lane), kRecordVersion, body);
}

void Journal::erase_lane(Turn& turn, LaneNumber lane) { ahead(turn, 0).erase(keys::lane(lane)); }

void Journal::cut(Turn& turn) {
  if (standing_bytes_ + closing_.bytes() >= kCollectedBytes) flush(turn);
}

void Journal::flush(Turn& turn) {
  worker_names_.write(turn);
  contents_.flush(turn);
  staged_.before_number(turn, numbers_.next(Numbering::kJobs) - 1);
  const auto serial = numbers_.take(turn, Numbering::kRows);
  written_ = clock_.read(turn);
  entry_.clear();
  wire::Writer(entry_)
      .u64(numbers_.next(Numbering::kJobs))
      .i64(written_.time.count())
      .time(written_.wall);
  WriteBatch& batch = ahead(turn, standing_bytes_ + closing_.bytes() + entry_.size());
  record::put(batch, head_key(), kRecordVersion, entry_);
  for (const auto& [segment, row] : standings_) {
    record::put(batch, keys::standings({segment, serial}), kRecordVersion, row);
  }
  batch.append(closing_);
  standings_.clear();
  standing_bytes_ = 0;
  closing_.clear();
}

void Journal::end_turn(Turn& turn) {
  if (std::exchange(touched_, false) || !standings_.empty() || !closing_.empty() ||
      clock_.jumped_since(written_, turn))
    flush(turn);
  segments_.fold_some(turn, time(turn));
  segments_.tags().end_turn(turn, numbers_.next(Numbering::kJobs));
}

}  // namespace headrace::job
