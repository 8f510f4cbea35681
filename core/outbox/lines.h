// Lines: the state that all lines of one store share: the clock, the batch that commits their
// changes, and their timers. The cost of a turn depends only on the lines that have changed.
//
// Rows may be written in earlier batches, but are valid only with their heads. All heads are
// written together, so the changes between two calls of seal() are atomic.
//
// One thread. No Line may be destroyed while its Lines is still in use.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/random.h"
#include "core/outbox/line_rows.h"
#include "core/outbox/uptime.h"
#include "core/turn/turn.h"

namespace headrace::outbox {

class Line;

// Rounds down, and is at most 100. A `limit` of 0 means none.
inline unsigned percent_of_limit(std::uint64_t used, std::uint64_t limit) {
  return limit == 0 ? 0 : static_cast<unsigned>(std::min(used, limit) * 100 / limit);
}

class Lines final {
 public:
  // `time` is the store's clock at `now`. A `disk_bytes` of 0 means unknown.
  Lines(std::uint64_t seed, MonoTime now, Micros time, std::uint64_t disk_bytes)
      : random_(seed), life_(random_.next() | 1), zero_(now - time), disk_bytes_(disk_bytes) {}

  Epoch life() const { return life_; }
  Micros time(MonoTime now) const { return std::chrono::floor<Micros>(now - zero_); }
  Uptime& uptime() { return uptime_; }
  // In bytes. 0 if the size of the disk is unknown.
  std::uint64_t share_of_disk(unsigned percent) const { return disk_bytes_ / 100 * percent; }

  // The batch for writes that must be atomic with the heads.
  WriteBatch& closing(Turn& turn, Level level) {
    turn.batch(level);
    return closing_;
  }
  // Returns the batch with the changed heads. The caller writes it in this turn, before the next.
  WriteBatch seal(Turn& turn);
  // Lets the woken lines pass rows on, and writes the remaining changes.
  void end_turn(Turn& turn);
  MonoTime next_timer() const;

  // Inboxes whose first row was running at a crash run one at a time, to identify the culprit.
  const Line* suspect = nullptr;

  void invariants() const;  // see core/base/invariant.h

 private:
  friend Line;

  Random random_;
  const Epoch life_;
  const MonoTime zero_;
  const std::uint64_t disk_bytes_;
  Uptime uptime_;
  WriteBatch closing_;
  std::vector<Line*> changed_, woken_;
  std::multimap<MonoTime, Line*> timers_;
  std::size_t at_hand_ = 0;  // The cached bytes of all lines.
};

}  // namespace headrace::outbox
