#include "core/engine/history/history_ring.h"

#include <algorithm>
#include <utility>

#include "core/job_store/rows.h"

namespace headrace::history {
namespace {

std::uint64_t ring_size(std::uint8_t ring) { return limits::kHistoryResolutions.at(ring).rows; }

keys::Key row_key(std::uint8_t ring, std::uint64_t number) {
  const auto position = static_cast<std::uint32_t>(number % ring_size(ring));
  return keys::Key(keys::Space::kHistory).u8(ring).u32(position);
}

// An unreadable row is a gap in the charts, and is overwritten in time.
std::optional<HistoryRow> read_row(const Snapshot& store, BytesView key,
                                   const std::string* only = nullptr) {
  const auto body = job::read_body(store, key);
  return body && *body ? decode_row(**body, only) : std::nullopt;
}

}  // namespace

void HistoryRing::restore(const Snapshot& store, std::uint64_t rows) {
  first_unsaved_ = rows;
  auto newest = rows > 0 ? read_row(store, row_key(index_, rows - 1)) : std::nullopt;
  if (!newest) return;
  unsaved_.push_back(std::move(*newest));
  --first_unsaved_;
}

void HistoryRing::advance_to(Micros time) {
  const Millis step = limits::kHistoryResolutions.at(index_).step;
  const auto interval = static_cast<std::uint64_t>(time / step);
  if (!unsaved_.empty() && unsaved_.back().first == interval) return;
  join_idle_rows();
  unsaved_.push_back({.first = interval});
  if (unsaved_.size() <= ring_size(index_)) return;
  unsaved_.pop_front();
  ++first_unsaved_;
}

void HistoryRing::join_idle_rows() {
  if (unsaved_.size() < 2) return;
  const HistoryRow& last = unsaved_.back();
  HistoryRow& before = unsaved_[unsaved_.size() - 2];
  const bool is_idle = last.counts == before.counts && last.counts == last.counts.levels();
  if (!is_idle || before.first + before.intervals != last.first) return;
  before.intervals += last.intervals;
  unsaved_.pop_back();
}

void HistoryRing::save(Turn& turn) {
  for (std::size_t i = 0; i < unsaved_.size(); ++i) {
    const Bytes body = encode_row(unsaved_[i]);
    record::put(turn.batch_with_room(Level::kOs, body.size()), row_key(index_, first_unsaved_ + i),
                job::kRecordVersion, body);
  }
  // The present interval may still change.
  for (; unsaved_.size() > 1; ++first_unsaved_) unsaved_.pop_front();
}

HistoryRing::Reader HistoryRing::reader(const std::string& queue) const {
  std::vector<call::HistorySpan> unsaved;
  for (const HistoryRow& row : unsaved_) unsaved.push_back(row.span_of(queue));
  const auto oldest = rows() - std::min(rows(), ring_size(index_));
  return [ring = index_, oldest, saved = first_unsaved_, queue, unsaved](const Snapshot& store) {
    auto spans = unsaved;
    for (auto number = oldest; number < saved; ++number) {
      const auto row = read_row(store, row_key(ring, number), &queue);
      if (row) spans.push_back(row->span_of(queue));
    }
    // After a repair, a position can hold a row of another round.
    std::erase_if(spans, [&](const auto& span) { return span.first > unsaved.back().first; });
    std::ranges::sort(spans, {}, &call::HistorySpan::first);
    return call::HistoryResolution{limits::kHistoryResolutions.at(ring).step, std::move(spans)};
  };
}

}  // namespace headrace::history
