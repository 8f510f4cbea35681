#include "transport/system/file_limit.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

namespace headrace::transport {

namespace {

rlimit before_raise{};  // all 0: nothing was raised

}  // namespace

std::size_t file_limit() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

std::size_t raise_file_limit() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  const auto before = limit;
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) return before.rlim_cur;
  if (before_raise.rlim_max == 0) before_raise = before;
  return limit.rlim_cur;
}

void restore_file_limit() {
  if (before_raise.rlim_max != 0) setrlimit(RLIMIT_NOFILE, &before_raise);
}

Result<void> check_descriptors(std::size_t count) {
  std::vector<int> tried;
  while (tried.size() < count) {
    const int fd = ::eventfd(0, EFD_CLOEXEC);
    if (fd < 0) break;
    tried.push_back(fd);
  }
  const bool enough = tried.size() == count;
  for (const int fd : tried) ::close(fd);
  if (enough) return {};
  return fail(Code::kFull,
              "a node needs about " + std::to_string(count) +
                  " free file descriptors to start and three for each peer; this process is "
                  "limited to " +
                  std::to_string(file_limit()) + ": raise the limit of open files (ulimit -n)");
}

bool SpareDescriptors::fewer_than(std::size_t reserve) {
  constexpr std::size_t kUnseen = 64;  // taken by others since the last look
  const int given = ::eventfd(0, EFD_CLOEXEC);
  if (given < 0) return true;
  ::close(given);
  highest_ = std::max(highest_, static_cast<std::size_t>(given));
  const std::size_t limit = file_limit();
  if (highest_ + kUnseen + reserve < limit) return false;
  // The kernel gives the lowest that is free, which may be a hole among many that are taken.
  std::vector<pollfd> all(limit);
  for (std::size_t i = 0; i < limit; ++i) all[i].fd = static_cast<int>(i);
  if (::poll(all.data(), all.size(), 0) < 0) return false;
  const auto free = std::count_if(all.begin(), all.end(),
                                  [](const pollfd& one) { return one.revents == POLLNVAL; });
  return static_cast<std::size_t>(free) < reserve;
}

}  // namespace headrace::transport
