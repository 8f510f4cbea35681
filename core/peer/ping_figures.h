// What pings tell of the way to one member: how long they take, and how far its clock is off. Shown
// to people; all that is decided by it is how long a request has been on its way.
#pragma once

#include <optional>

#include "headrace/time.h"

namespace headrace {

class PingFigures final {
 public:
  // An ack is here, `took` after its ping left. `theirs`: what the member's clock showed when it
  // answered, if it says so; `ours`: what this node's clock shows.
  void answered(MonoTime now, Nanos took, std::optional<WallTime> theirs, WallTime ours);

  Micros round_trip() const;  // smoothed
  // How far the member's clock is ahead of ours, to half the shortest round trip.
  std::optional<Micros> clock_skew() const;
  // The earliest time that the member's clock can show, even if this node's clock has been set since.
  std::optional<WallTime> earliest_time(MonoTime now) const;

 private:
  struct Skew {
    Nanos ahead{};
    Nanos error{};  // the most that it was wrong by when it was measured
    MonoTime at{};
    Nanos error_at(MonoTime now) const;
  };

  std::optional<Nanos> round_trip_;
  std::optional<Skew> skew_;
  Nanos own_clock_{};  // How far this node's time of day was ahead of its monotonic time at the last answer.
};

}  // namespace headrace
