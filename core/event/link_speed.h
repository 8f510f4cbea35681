// LinkSpeed: whether a lane's bytes currently arrive at about 2 Gbit/s or more.
//
// On such a link, the processors limit the rate, so larger frames and fewer copies in memory help.
// On a slower link they would gain nothing, and the window would move more rarely.
//
// Owned by EventLane. Plain state. The time is handed in.
#pragma once

#include <cstdint>

#include "headrace/time.h"

namespace headrace {

class LinkSpeed final {
 public:
  // The result of the last measurement, however old.
  bool was_fast() const { return was_fast_; }
  bool is_fast(MonoTime now) const { return was_fast_ && now <= ends_; }

  // `released` counts all bytes of the session that have left the window.
  void on_released(std::uint64_t released, MonoTime now) {
    const bool is_late = now > ends_;
    if (!is_late && released < goal_) return;
    was_fast_ = !is_late;
    goal_ = released + kBytes;
    ends_ = now + kTime;
  }

 private:
  // Two windows, because a receiver that held one window back can release it at once.
  static constexpr std::uint64_t kBytes = 8 << 20;
  static constexpr Millis kTime{32};

  bool was_fast_ = false;
  std::uint64_t goal_ = 0;
  MonoTime ends_ = MonoTime::min();
};

}  // namespace headrace
