// HistoryRing: the stored history at one resolution. The rows are numbered, and each row overwrites
// the row that is one ring older. So the size is bounded, and nothing is ever erased.
//
// A row covers at least one interval, and consecutive idle intervals share a row. A time without a
// row is a gap. The newest rows wait in memory until save(). Owned by the HistoryRecorder.
#pragma once

#include <deque>
#include <functional>

#include "core/engine/history/history_row.h"
#include "core/store/store.h"
#include "core/turn/turn.h"

namespace headrace::history {

class HistoryRing final {
 public:
  // `index` selects one of limits::kHistoryResolutions.
  explicit HistoryRing(std::uint8_t index) : index_(index) {}

  // Continues a ring to which `rows` rows were written.
  void restore(const Snapshot& store, std::uint64_t rows);
  std::uint64_t rows() const { return first_unsaved_ + unsaved_.size(); }

  // Makes the interval that contains `time` the present one. Call it before append() and reader().
  void advance_to(Micros time);
  void append(const OwnerCounts& change) { unsaved_.back().counts.append(change); }
  void save(Turn& turn);

  // The function needs a snapshot with all earlier saves, and may run on any thread.
  using Reader = std::function<call::HistoryResolution(const Snapshot& store)>;
  Reader reader(const std::string& queue) const;

 private:
  void join_idle_rows();

  std::uint8_t index_;
  std::deque<HistoryRow> unsaved_;  // The last row is the present interval.
  std::uint64_t first_unsaved_ = 0;
};

}  // namespace headrace::history
