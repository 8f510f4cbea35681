// Finds and signals the programs that a job has started, even outside the job's process group.
//
// A program can leave its group and its session, clear its environment, and outlive its parent. So
// the job's process carries a random number, the *mark*, as its soft RLIMIT_LOCKS. Linux does not
// enforce that limit, and passes it on through fork and exec. See docs/internals/worker.md.
//
// Any thread. A signal reads /proc for every process. Without a /proc of the caller's own PID
// namespace, the signal reaches only the process group.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>

namespace headrace::transport {

inline constexpr std::uint64_t kNoMark = 0;

// Returns a number from 2^62 to 2^63. Nobody chooses such a limit on purpose.
std::uint64_t random_mark();
// Marks this process and its future children, unless the hard limit forbids that. Safe after vfork.
void set_mark(std::uint64_t mark);

// Selects the members of a process group, the processes with a wanted mark, and the descendants of
// both. A child of the group's leader is not selected merely as a child if its mark is spared.
struct Descendants {
  pid_t leader = 0;
  std::function<bool(std::uint64_t)> is_wanted{};
  std::function<bool(std::uint64_t)> is_spared = [](std::uint64_t) { return false; };

  void terminate() const;  // Sends SIGTERM.
  void kill() const;       // Sends SIGKILL. The caller may be the leader.
};

}  // namespace headrace::transport
