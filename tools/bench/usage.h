// What a process has used of the machine, as the kernel counts it. MB are 10^6 bytes.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>

#include "headrace/error.h"

namespace headrace::bench {

struct Memory {
  double rss_mb = 0;   // resident now
  double peak_mb = 0;  // the most that was ever resident
};

// kInternal if there is no such process.
Result<Memory> memory_of(pid_t process);
// The same for these two. The time is that of all threads, in user and kernel mode.
Result<std::chrono::nanoseconds> cpu_time_of(pid_t process);
Result<std::size_t> descriptors_of(pid_t process);
// Of all threads of the process that calls, in user and kernel.
std::chrono::microseconds cpu_time();
// Of the calling thread.
std::chrono::microseconds thread_cpu_time();

}  // namespace headrace::bench
