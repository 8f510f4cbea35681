// The clock of replicas and leases. Unlike the loop's clock, it goes on while the machine is
// suspended, so a primary that wakes up knows that its lease has ended.
#pragma once

#include <ctime>

#include "nodes/threads/clock.h"

namespace headrace::hosting {

inline MonoTime boot_time() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return MonoTime{std::chrono::seconds{time.tv_sec} + Nanos{time.tv_nsec}};
}

inline Now boot_now() { return {boot_time(), runtime::wall_now()}; }

}  // namespace headrace::hosting
