#include "tools/bench/usage.h"

#include <sys/resource.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>

#include "core/base/check.h"

namespace headrace::bench {
namespace {

std::chrono::microseconds to_duration(const timeval& time) {
  return std::chrono::seconds{time.tv_sec} + std::chrono::microseconds{time.tv_usec};
}

std::chrono::microseconds spent_by(decltype(RUSAGE_SELF) whom) {
  rusage spent{};
  HEADRACE_CHECK(getrusage(whom, &spent) == 0);
  return to_duration(spent.ru_utime) + to_duration(spent.ru_stime);
}

}  // namespace

Result<Memory> memory_of(pid_t process) {
  constexpr double kMbOfKiB = 1024.0 / 1e6;
  const std::string path = "/proc/" + std::to_string(process) + "/status";
  Memory memory;
  std::ifstream status(path);
  for (std::string name; status >> name;) {
    double kib = 0;
    if (name == "VmRSS:" && status >> kib) memory.rss_mb = kib * kMbOfKiB;
    if (name == "VmHWM:" && status >> kib) memory.peak_mb = kib * kMbOfKiB;
  }
  if (memory.rss_mb <= 0) return fail(Code::kInternal, path + ": no memory figures there");
  return memory;
}

Result<std::chrono::nanoseconds> cpu_time_of(pid_t process) {
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0)
    return fail(Code::kInternal, "cannot read the CPU time of process " + std::to_string(process));
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

Result<std::size_t> descriptors_of(pid_t process) {
  const std::string path = "/proc/" + std::to_string(process) + "/fd";
  std::error_code error;
  const std::filesystem::directory_iterator all(path, error);
  if (error) return fail(Code::kInternal, path + ": " + error.message());
  return static_cast<std::size_t>(std::distance(begin(all), end(all)));
}

std::chrono::microseconds cpu_time() { return spent_by(RUSAGE_SELF); }
std::chrono::microseconds thread_cpu_time() { return spent_by(RUSAGE_THREAD); }

}  // namespace headrace::bench
