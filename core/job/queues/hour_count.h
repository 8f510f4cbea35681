// HourCount: how often something has happened in the last hour.
//
// The count has one slot for each minute, so an occurrence is forgotten after 59 to 60 minutes.
// Times must not go backwards. Not thread-safe.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>

#include "headrace/time.h"

namespace headrace::job {

class HourCount final {
 public:
  void add(MonoTime now) {
    if (now >= minute_ends_) begin_minute(now);
    ++slots_[current_].count;
  }

  std::uint64_t last_hour(MonoTime now) const {
    std::uint64_t sum = 0;
    for (const Slot& slot : slots_) {
      if (now < slot.begins + std::chrono::hours{1}) sum += slot.count;
    }
    return sum;
  }

 private:
  struct Slot {
    MonoTime begins{};
    std::uint64_t count = 0;
  };

  void begin_minute(MonoTime now) {
    const MonoTime begins = std::chrono::floor<std::chrono::minutes>(now);
    current_ = (current_ + 1) % slots_.size();
    slots_[current_] = {begins, 0};
    minute_ends_ = begins + std::chrono::minutes{1};
  }

  std::array<Slot, 60> slots_{};
  std::size_t current_ = 0;
  MonoTime minute_ends_ = MonoTime::min();
};

}  // namespace headrace::job
