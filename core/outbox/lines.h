// Lines: what the lines of one store share: its clock, the batch that makes their changes count, and
// their turn to move. A turn costs what has changed in it, however many lines there are.
//
// Rows go ahead, in earlier batches if need be, and mean nothing without the heads. Those are written
// together, so whatever was done between two calls of seal() is there as a whole, or not at all.
//
// One thread. Its lines end with it, none before.
#pragma once

#include <map>
#include <vector>

#include "core/base/random.h"
#include "core/outbox/line_rows.h"
#include "core/outbox/uptime.h"
#include "core/turn/turn.h"

namespace headrace::outbox {

class Line;

class Lines final {
 public:
  // `time`: what the store's clock shows `now`. `disk_bytes` 0: not known.
  Lines(std::uint64_t seed, MonoTime now, Micros time, std::uint64_t disk_bytes)
      : random_(seed), life_(random_.next() | 1), zero_(now - time), disk_bytes_(disk_bytes) {}

  Epoch life() const { return life_; }
  Micros time(MonoTime now) const { return std::chrono::floor<Micros>(now - zero_); }
  Uptime& uptime() { return uptime_; }

  // For what counts together with the heads.
  WriteBatch& closing(Turn& turn, Level level) {
    turn.batch(level);
    return closing_;
  }
  // The caller writes it in this turn, ahead of the next.
  WriteBatch seal(Turn& turn);
  // Lets those lines move that may be able to, and writes what is left.
  void end_turn(Turn& turn);
  MonoTime next_timer() const;

  // Of the inboxes over whose first rows the process has ended, one runs at a time: so one is to blame.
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
  std::size_t at_hand_ = 0;  // bytes
};

}  // namespace headrace::outbox
