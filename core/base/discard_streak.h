// DiscardStreak: measures for how long work has been discarded steadily.
#pragma once

#include <chrono>
#include <cstdint>

#include "headrace/time.h"

namespace headrace {

class DiscardStreak final {
 public:
  void add(MonoTime now) {
    if (has_ended(now)) {
      first_ = now;
      count_ = 0;
    }
    last_ = now;
    ++count_;
  }

  bool has_ended(MonoTime now) const { return count_ == 0 || now - last_ > kLongestGap; }
  // Zero while there are too few discards to call them steady.
  Micros age() const {
    return count_ < kFewest ? Micros{} : std::chrono::floor<Micros>(last_ - first_);
  }
  std::uint64_t count() const { return count_; }

 private:
  static constexpr std::chrono::seconds kLongestGap{90};  // Work that comes once a minute counts.
  static constexpr std::uint64_t kFewest = 3;

  MonoTime first_{}, last_{};
  std::uint64_t count_ = 0;
};

}  // namespace headrace
