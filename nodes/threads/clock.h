// The two clocks of a node, read: everything below takes the time as an argument.
#pragma once

#include <chrono>
#include <ctime>

#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "headrace/time.h"

namespace headrace::runtime {

inline MonoTime mono_now() { return MonoTime{std::chrono::steady_clock::now().time_since_epoch()}; }
inline WallTime wall_now() {
  return std::chrono::time_point_cast<Micros>(std::chrono::system_clock::now());
}
inline Now now() { return {mono_now(), wall_now()}; }

// Unlike mono_now(), this clock goes on while the machine is suspended.
inline MonoTime boot_time() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return MonoTime{std::chrono::seconds{time.tv_sec} + Nanos{time.tv_nsec}};
}
// The sum of the machine's suspends. A delay between the two readings can only lower the result.
inline Nanos time_suspended() {
  const MonoTime boot = boot_time();
  return boot - mono_now();
}

// For waits of the standard library, which take its own clock.
inline std::chrono::steady_clock::time_point steady(MonoTime time) {
  return std::chrono::steady_clock::time_point{time.time_since_epoch()};
}

using headrace::deadline_after;
// For a call that begins now.
inline Deadline fixed_deadline(Millis timeout) { return deadline_after(mono_now(), time_to_answer(timeout)); }
inline Deadline transfer_deadline(Millis patience = timers::kCallTimeout) { return Deadline::from_progress(mono_now(), time_to_answer(patience)); }

}  // namespace headrace::runtime
