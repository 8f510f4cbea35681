#include "transport/system/forks.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "transport/system/interfaces.h"
#include "transport/system/mutex.h"

namespace headrace::transport {

namespace {

struct Entry {
  std::uint64_t number;
  int fd;       // -1 for a port or a connection.
  Endpoint at;  // The host is empty for a port.
};

// A descriptor that an epoll descriptor watches. With `inode` 0, the epoll descriptor itself.
struct Watched {
  int fd;
  std::uint64_t inode;
};

// The registry is global, because descriptors belong to the whole process.
struct Entries {
  Mutex mutex;
  std::vector<Entry> all HEADRACE_GUARDED_BY(mutex);
  std::vector<Watched> sockets HEADRACE_GUARDED_BY(mutex);  // Filled only during a fork.
  std::uint64_t last HEADRACE_GUARDED_BY(mutex) = 0;
};
Entries& entries();

// Appends a number to a path below /proc/self, without allocating.
std::array<char, 48> path_of(std::string_view folder, int number) {
  std::array<char, 48> path{};
  std::to_chars(std::copy(folder.begin(), folder.end(), path.begin()), path.end() - 1, number);
  return path;
}

// The number after `label`.
std::uint64_t field(std::string_view line, std::string_view label, int base) {
  const auto at = line.find(label);
  if (at == std::string_view::npos) return 0;
  line.remove_prefix(at + label.size());
  line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
  std::uint64_t value = 0;
  std::from_chars(line.data(), line.data() + line.size(), value, base);
  return value;
}

// What the epoll descriptor watches.
std::vector<Watched> watched_by(int epoll) {
  std::vector<Watched> all;
  const int file = ::open(path_of("/proc/self/fdinfo/", epoll).data(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return all;
  std::array<char, 4096> text;
  std::size_t size = 0;
  for (;;) {
    const auto got = ::read(file, text.data() + size, text.size() - size);
    if (got <= 0) break;
    size += static_cast<std::size_t>(got);
    std::string_view left(text.data(), size);
    for (auto end = left.find('\n'); end != left.npos; end = left.find('\n')) {
      const auto line = left.substr(0, end);
      left.remove_prefix(end + 1);
      if (!line.starts_with("tfd:")) continue;
      all.push_back({static_cast<int>(field(line, "tfd:", 10)), field(line, " ino:", 16)});
    }
    size = left.size();
    std::memmove(text.data(), left.data(), size);
  }
  ::close(file);
  return all;
}

bool has_entry(const std::vector<Entry>& all, const Endpoint& at) {
  return std::any_of(all.begin(), all.end(),
                     [&](const Entry& entry) { return entry.fd < 0 && entry.at == at; });
}

bool listens(int fd, const std::vector<Entry>& all) {
  int listens = 0;
  socklen_t size = sizeof listens;
  if (::getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0)
    return false;
  const auto at = socket_end(fd, ::getsockname);
  return !at.host.empty() && has_entry(all, {{}, at.port});
}

bool is_connected(int fd, const std::vector<Entry>& all) {
  const auto to = socket_end(fd, ::getpeername);
  return !to.host.empty() && has_entry(all, to);
}

bool is_epoll(int fd) {
  constexpr std::string_view kEpoll = "anon_inode:[eventpoll]";
  std::array<char, 32> name{};
  const auto size = ::readlink(path_of("/proc/self/fd/", fd).data(), name.data(), name.size());
  return size > 0 && std::string_view(name.data(), static_cast<std::size_t>(size)) == kEpoll;
}

// libzmq does not expose its descriptors, but each of its threads watches all of its own with one
// epoll descriptor. A socket that has just been bound is not watched yet, so listening sockets are
// also searched for directly.
std::vector<Watched> sockets_of(const std::vector<Entry>& all) {
  std::vector<Watched> sockets;
  DIR* const folder = ::opendir("/proc/self/fd");
  if (folder == nullptr) return sockets;
  while (const auto* const entry = ::readdir(folder)) {
    const std::string_view name(entry->d_name);
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    if (fd < 0) continue;
    if (!is_epoll(fd)) {
      struct stat now {};
      if (listens(fd, all) && ::fstat(fd, &now) == 0) sockets.push_back({fd, now.st_ino});
      continue;
    }
    const auto watched = watched_by(fd);
    const bool ours = std::any_of(watched.begin(), watched.end(), [&](const Watched& one) {
      return listens(one.fd, all) || is_connected(one.fd, all);
    });
    if (!ours) continue;
    sockets.insert(sockets.end(), watched.begin(), watched.end());
    sockets.push_back({fd, 0});
  }
  ::closedir(folder);
  return sockets;
}

// The sockets are looked up before the fork, because parent and child share the epoll instance. A
// socket that the parent closes before the child runs would no longer be listed there.
void before_fork() HEADRACE_ACQUIRES(entries().mutex) {
  entries().mutex.lock();
  if (std::ranges::any_of(entries().all, [](const Entry& entry) { return entry.fd < 0; })) {
    entries().sockets = sockets_of(entries().all);
  }
}

void in_parent() HEADRACE_RELEASES(entries().mutex) {
  entries().sockets.clear();
  entries().mutex.unlock();
}

void in_child() HEADRACE_RELEASES(entries().mutex) {
  ++detail::fork_count;
  for (const auto& entry : entries().all) {
    if (entry.fd >= 0) ::close(entry.fd);
  }
  for (const auto& [fd, inode] : entries().sockets) {
    // Other threads ran until the fork, so the descriptor may have been reused.
    struct stat now {};
    const bool same = inode == 0 ? is_epoll(fd) : ::fstat(fd, &now) == 0 && now.st_ino == inode;
    if (same) ::close(fd);
  }
  entries().all.clear();  // The descriptor numbers may now be reused.
  entries().sockets.clear();
  entries().mutex.unlock();
}

// Created at first use, which may be before main(). Never destroyed, as threads may outlive main().
Entries& entries() {
  static Entries& all = []() -> Entries& {
    ::pthread_atfork(before_fork, in_parent, in_child);
    return *new Entries;
  }();
  return all;
}

// Forks must be counted from the start, because a client may exist long before its first socket.
[[maybe_unused]] const Entries& registered_at_start = entries();

}  // namespace

NotForChildren::NotForChildren(int fd, const Endpoint& at) : number_(0) {
  const MutexLock lock(entries().mutex);
  number_ = ++entries().last;
  entries().all.push_back({number_, fd, at});
}

NotForChildren NotForChildren::descriptor(int fd) { return {fd, {}}; }
NotForChildren NotForChildren::port(std::uint16_t port) { return {-1, {{}, port}}; }
NotForChildren NotForChildren::connection(const Endpoint& to) { return {-1, to}; }

NotForChildren::NotForChildren(NotForChildren&& other) noexcept
    : number_(std::exchange(other.number_, 0)) {}

NotForChildren::~NotForChildren() {
  if (number_ == 0) return;
  const MutexLock lock(entries().mutex);
  std::erase_if(entries().all, [this](const Entry& entry) { return entry.number == number_; });
}

}  // namespace headrace::transport
