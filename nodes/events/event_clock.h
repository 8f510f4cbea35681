// EventClock: the wall clock for the time of each event, read some million times a second.
//
// For a millisecond after it has read the system's clock it goes on by the processor's own count of
// ticks, which takes a third of the time, and by the rate at which they went in the millisecond
// before. So where ticks run unevenly the time is at most that much off. Elsewhere than on x86-64 it
// is the system's clock. One thread at a time.
#pragma once

#include <cstdint>

#include "headrace/time.h"
#include "nodes/threads/clock.h"

#if defined(__x86_64__)
#include <x86intrin.h>
#endif

namespace headrace::runtime {

#if defined(__x86_64__)
class EventClock final {
 public:
  WallTime now() {
    const std::uint64_t since = __rdtsc() - ticks_;
    if (since >= span_) return read();
    return wall_ + Micros(static_cast<std::int64_t>((since * micros_) >> 32));
  }

 private:
  static constexpr Nanos kSpan{1'000'000};
  static constexpr Nanos kPause{1'000'000'000};  // the machine may have slept: measure anew
  static constexpr std::uint64_t kReadingTicks = 10'000;  // a few microseconds

  WallTime read() {
    const std::uint64_t ticks = __rdtsc();
    const MonoTime mono = mono_now();
    wall_ = wall_now();
    // This thread may have stood still between the readings: then they tell no rate either.
    span_ = 0;
    if (__rdtsc() - ticks > kReadingTicks) return wall_;
    if (const auto passed = mono - measured_; passed >= kSpan) {
      const auto counted = static_cast<double>(ticks - measured_ticks_);
      rate_ = passed < kPause ? counted / static_cast<double>(passed.count()) : 0;
      measured_ = mono;
      measured_ticks_ = ticks;
    }
    ticks_ = ticks;
    span_ = static_cast<std::uint64_t>(rate_ * kSpan.count());
    if (rate_ > 0) micros_ = static_cast<std::uint64_t>((1ULL << 32) / (rate_ * 1000));
    return wall_;
  }

  WallTime wall_{};
  std::uint64_t ticks_ = 0;   // at `wall_`
  std::uint64_t span_ = 0;    // ticks that it is good for; 0: until the rate is known
  std::uint64_t micros_ = 0;  // of 32 bits' fraction, in a tick
  MonoTime measured_{};
  std::uint64_t measured_ticks_ = 0;
  double rate_ = 0;  // ticks in a nanosecond
};
#else
class EventClock final {
 public:
  WallTime now() { return wall_now(); }
};
#endif

}  // namespace headrace::runtime
