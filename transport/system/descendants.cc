#include "transport/system/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/check.h"

namespace headrace::transport {
namespace {

constexpr int kMostScans = 20;  // A process that cannot be stopped may fork without end.

// The beginning of a file in /proc, which is empty if the process has ended. Allocates no memory.
class ProcFile final {
 public:
  ProcFile(pid_t pid, const char* name) {  // The ID 0 stands for the caller.
    std::array<char, 48> path{};
    static_cast<void>(pid == 0 ? std::snprintf(path.data(), path.size(), "/proc/self/%s", name)
                               : std::snprintf(path.data(), path.size(), "/proc/%d/%s", pid, name));
    const int file = ::open(path.data(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    const auto size = ::read(file, bytes_.data(), bytes_.size());
    if (size > 0) size_ = static_cast<std::size_t>(size);
    ::close(file);
  }

  // Returns the number in a column after the last `label`, counted from 0, or else returns 0.
  std::uint64_t number_after(std::string_view label, int column = 0) const {
    const std::string_view text(bytes_.data(), size_);
    auto at = text.rfind(label);
    if (at != text.npos) at = text.find_first_not_of(" \t", at + label.size());
    while (column-- > 0) at = text.find_first_not_of(" \t", text.find_first_of(" \t\n", at));
    std::uint64_t number = 0;
    if (at != text.npos) std::from_chars(text.data() + at, text.data() + text.size(), number);
    return number;
  }

 private:
  std::array<char, 8192> bytes_{};
  std::size_t size_ = 0;
};

struct ProcessEntry {
  pid_t pid = 0, parent = 0, group = 0;
  std::uint64_t started = 0;  // Tells apart the processes that have had one ID.

  bool operator<(const ProcessEntry& other) const {
    return std::pair(pid, started) < std::pair(other.pid, other.started);
  }
};

ProcessEntry read_process(pid_t pid) {
  const ProcFile stat(pid, "stat");  // The columns follow the program's name in parentheses.
  return {pid, static_cast<pid_t>(stat.number_after(")", 1)),
          static_cast<pid_t>(stat.number_after(")", 2)), stat.number_after(")", 19)};
}

std::vector<ProcessEntry> list_processes() {
  // In the /proc of an outer namespace, an ID means another process than it does for kill().
  const ProcFile self(0, "status");
  if (static_cast<pid_t>(self.number_after("\nPid:")) != ::getpid() ||
      self.number_after("\nNSpid:", 1) != 0)
    return {};
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir("/proc"), ::closedir);
  if (!folder) return {};
  std::vector<ProcessEntry> all;
  while (const dirent* entry = ::readdir(folder.get())) {
    const std::string_view name = entry->d_name;
    pid_t pid = 0;
    std::from_chars(name.data(), name.data() + name.size(), pid);
    if (pid > 1) all.push_back(read_process(pid));
  }
  return all;
}

std::vector<ProcessEntry> find_outside_group(const Descendants& wanted) {
  HEADRACE_CHECK(wanted.leader > 1);  // kill() would take -1 for all processes.
  std::vector<ProcessEntry> found;
  std::multimap<pid_t, ProcessEntry> by_parent;
  for (const auto& process : list_processes()) {
    const auto mark = ProcFile(process.pid, "limits").number_after("Max file locks");
    if (process.group == wanted.leader || (mark != kNoMark && wanted.is_wanted(mark))) {
      found.push_back(process);
    } else if (process.parent != wanted.leader || !wanted.is_spared(mark)) {
      by_parent.emplace(process.parent, process);
    }
  }
  for (std::size_t next = 0; next < found.size(); ++next) {
    while (const auto child = by_parent.extract(found[next].pid)) {
      // An older process is the child of an earlier holder of the ID.
      if (child.mapped().started >= found[next].started) found.push_back(child.mapped());
    }
  }
  std::erase_if(found, [&](const ProcessEntry& one) { return one.group == wanted.leader; });
  return found;
}

// The descriptor keeps referring to the checked process, even if its ID is reused after the check.
void signal_process(const ProcessEntry& process, int signal) {
  const auto handle = static_cast<int>(::syscall(SYS_pidfd_open, process.pid, 0));
  if (read_process(process.pid).started == process.started) {
    const bool is_sent = ::syscall(SYS_pidfd_send_signal, handle, signal, nullptr, 0) == 0;
    if (!is_sent && errno != ESRCH) ::kill(process.pid, signal);  // An old kernel or a sandbox.
  }
  if (handle >= 0) ::close(handle);
}

// Runs in a new process, which outlives the group. The group dies first, because a task that saw
// its program die would go on to its next step. The killed threads may hold the allocator's locks.
[[noreturn]] void kill_from_outside(pid_t leader, const std::set<ProcessEntry>& others) {
  if (::setpgid(0, 0) == 0) ::kill(-leader, SIGKILL);
  for (const auto& process : others) signal_process(process, SIGKILL);
  ::_exit(0);
}

[[gnu::noinline]] void kill_with_own_group(pid_t leader, const std::set<ProcessEntry>& others) {
  // NOLINTNEXTLINE(clang-analyzer-security.insecureAPI.vfork,clang-analyzer-unix.Vfork)
  if (::vfork() == 0) kill_from_outside(leader, others);
}

}  // namespace

std::uint64_t random_mark() {
  std::random_device source;
  return std::uniform_int_distribution<std::uint64_t>(1ULL << 62, 1ULL << 63)(source);
}

void set_mark(std::uint64_t mark) {
  const rlimit64 limit{mark, RLIM64_INFINITY};
  ::setrlimit64(RLIMIT_LOCKS, &limit);
}

void Descendants::terminate() const {
  const auto others = find_outside_group(*this);
  ::kill(-leader, SIGTERM);
  for (const auto& process : others) signal_process(process, SIGTERM);
}

// A stopped process starts no program and stays its children's parent, so the scans come to an end.
void Descendants::kill() const {
  HEADRACE_CHECK(leader > 1);
  const bool is_own_group = leader == ::getpgrp();
  if (!is_own_group) ::kill(-leader, SIGSTOP);
  std::set<ProcessEntry> stopped;
  for (int scan = 0; scan < kMostScans; ++scan) {
    const auto before = stopped.size();
    for (const auto& process : find_outside_group(*this)) {
      if (stopped.insert(process).second) signal_process(process, SIGSTOP);
    }
    if (stopped.size() == before) break;
  }
  if (is_own_group && !stopped.empty()) kill_with_own_group(leader, stopped);
  for (const auto& process : stopped) signal_process(process, SIGKILL);
  ::kill(-leader, SIGKILL);
}

}  // namespace headrace::transport
