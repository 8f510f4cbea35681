// Closes the descriptors of the parent's nodes in a forked child.
//
// The child has a copy of each descriptor, but none of the threads. The copies would hold the data
// directory, the ports and the connections after the parent's death, which no peer would notice. So
// before fork() returns, the child closes the descriptors that a NotForChildren has registered. The
// parent's descriptors stay open. The child neither uses nor frees the rest of a node.
//
// Any thread. While a port or a connection is registered, each fork scans all descriptors once.
// vfork, posix_spawn and their wrappers skip this step, but exec closes the descriptors anyway.
#pragma once

#include <atomic>
#include <cstdint>

namespace headrace::transport {

struct Endpoint;

namespace detail {
inline std::atomic<unsigned> fork_count{0};
}

// The number of forks that led to this process. An object made under another number is inherited.
inline unsigned forks() { return detail::fork_count.load(std::memory_order_relaxed); }

class NotForChildren final {
 public:
  static NotForChildren descriptor(int fd);  // Destroy the result before closing `fd`.
  // All sockets of the libzmq thread that listens at this TCP port.
  static NotForChildren port(std::uint16_t port);
  // All sockets of the libzmq thread that has a connection to `to`.
  static NotForChildren connection(const Endpoint& to);
  ~NotForChildren();
  NotForChildren(NotForChildren&& other) noexcept;
  NotForChildren& operator=(NotForChildren&&) = delete;

 private:
  NotForChildren(int fd, const Endpoint& at);

  std::uint64_t number_;  // 0 after a move.
};

}  // namespace headrace::transport
