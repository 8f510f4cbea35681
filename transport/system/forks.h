// What a child made by fork must not keep of its parent's nodes.
//
// It has a copy of each descriptor and none of the threads. Left as they are, the copies would hold
// the data directory, the ports and the connections after the parent's end, and nobody would hear it
// die. So the child closes, before fork() returns there, what stands here; the parent's own
// descriptors stay as they are. What else there is of a node in the child is the parent's: neither
// used nor freed.
//
// Any thread. Costs each fork one look at all descriptors, if a port or a connection stands here. vfork,
// posix_spawn and what is made of them don't come by here: exec closes everything anyway.
#pragma once

#include <atomic>
#include <cstdint>

namespace headrace::transport {

struct Endpoint;

namespace detail {
inline std::atomic<unsigned> fork_count{0};
}

// Counts the forks up to this process: what was made under another number is the parent's.
inline unsigned forks() { return detail::fork_count.load(std::memory_order_relaxed); }

class NotForChildren final {
 public:
  static NotForChildren descriptor(int fd);  // let go of this before you close it
  // All sockets of the libzmq thread that listens at this TCP port.
  static NotForChildren port(std::uint16_t port);
  // The same of the thread that has a connection to there.
  static NotForChildren connection(const Endpoint& to);
  ~NotForChildren();
  NotForChildren(NotForChildren&& other) noexcept;
  NotForChildren& operator=(NotForChildren&&) = delete;

 private:
  NotForChildren(int fd, const Endpoint& at);

  std::uint64_t number_;  // 0: moved from
};

}  // namespace headrace::transport
