#include "core/engine/history/history_recorder.h"

#include <utility>

#include "core/job_store/rows.h"

namespace headrace::history {
namespace {

constexpr Micros kSampleInterval = limits::kHistoryResolutions.front().step;

// The row that is written with every change of the rings.
struct HistoryHead {
  job::StoreClock::Reading reading{};
  std::vector<std::uint64_t> rows{};  // The number of rows that each ring has received.

  static keys::Key key() { return keys::space(keys::Space::kHistory); }
  void fields(auto& f) {
    f.span(reading.time).time(reading.wall);
    f.numbers(rows, call::QueueHistory::kMostResolutions, call::HistorySpan::kLastInterval);
  }
  bool is_plausible() const {
    constexpr Micros kLatest{std::int64_t{1} << 60};
    const Micros wall = reading.wall.time_since_epoch();
    return reading.time >= Micros{0} && reading.time < kLatest && wall > -kLatest && wall < kLatest;
  }
};

call::HistoryCounts change_since(call::HistoryCounts& previous, const call::HistoryCounts& now) {
  const auto before = std::exchange(previous, now);
  return {now.succeeded - before.succeeded, now.failed - before.failed,
          now.retried - before.retried, now.waiting, now.running};
}

}  // namespace

void HistoryRecorder::open(Turn& turn, const Snapshot& store) {
  HistoryHead head;
  const auto body = job::read_body(store, HistoryHead::key());
  is_stored_ = !body || body->has_value();
  if (is_stored_ && !(body && call::from_bytes(**body, head) && head.is_plausible())) {
    head = {};
    turn.note(LogCode::warning("store.history_lost"),
              "the stored history of job counts is damaged, so the console's charts begin again; "
              "run `headrace store check` to look for further damage");
  }
  head.rows.resize(limits::kHistoryResolutions.size());
  for (const std::uint64_t rows : head.rows)
    rings_.emplace_back(static_cast<std::uint8_t>(rings_.size())).restore(store, rows);
  clock_ = job::StoreClock(head.reading, turn);
  reading_ = clock_.read(turn);
}

// The monotonic clock stops while a machine is suspended, so a step forward is taken for a time
// without samples. A step beyond the whole history is more likely the correction of a wrong date.
void HistoryRecorder::follow_clock(const Now& now) {
  const Micros by_wall = now.wall - reading_.wall;
  const Micros by_mono = clock_.at(now.mono) - reading_.time;
  if (clock_.jumped_since(reading_, now) && by_wall > by_mono && by_wall < limits::kHistoryLength)
    clock_ = job::StoreClock(reading_, now);
  reading_ = clock_.read(now);
}

OwnerCounts HistoryRecorder::take_change(const OwnerCounts& sample) {
  OwnerCounts change{change_since(previous_.total, sample.total)};
  for (const auto& [name, counts] : sample.queues) {
    const auto changed = change_since(previous_.queues[name], counts);
    if (changed != call::HistoryCounts{}) change.queues.emplace(name, changed);
  }
  return change;
}

void HistoryRecorder::record(Turn& turn, const OwnerCounts& sample, bool may_write) {
  const auto last_interval = reading_.time / kSampleInterval;
  follow_clock(turn);
  const OwnerCounts change = take_change(sample);
  const bool is_first = !levels_;
  has_changes_ |= change != (is_first ? change.levels() : *levels_);
  levels_ = change.levels();

  // The change belongs to the interval of the previous sample, even if this sample is late.
  for (HistoryRing& ring : rings_) {
    if (is_first) ring.advance_to(reading_.time);
    ring.append(change);
  }
  if (has_changes_ && may_write && reading_.time / kSampleInterval != last_interval) save(turn);
  for (HistoryRing& ring : rings_) {
    ring.advance_to(reading_.time);
    ring.append(*levels_);
  }
  next_sample_ = turn.mono + (kSampleInterval - reading_.time % kSampleInterval);
}

void HistoryRecorder::close(Turn& turn) {
  if (has_changes_ || is_stored_) save(turn);
}

void HistoryRecorder::save(Turn& turn) {
  HistoryHead head{reading_};
  for (HistoryRing& ring : rings_) {
    ring.save(turn);
    head.rows.push_back(ring.rows());
  }
  record::put(turn.batch(Level::kOs), HistoryHead::key(), job::kRecordVersion,
              call::to_bytes(std::move(head)));
  has_changes_ = false;
  is_stored_ = true;
}

HistoryRecorder::Reader HistoryRecorder::reader(const std::string& queue) const {
  std::vector<HistoryRing::Reader> readers;
  for (const HistoryRing& ring : rings_) readers.push_back(ring.reader(queue));
  return [time = std::chrono::floor<Millis>(reading_.time), readers](const Snapshot& store) {
    call::QueueHistory history{static_cast<std::uint64_t>(time.count())};
    for (const auto& read : readers) history.resolutions.push_back(read(store));
    return history;
  };
}

}  // namespace headrace::history
