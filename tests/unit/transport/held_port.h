// Ports that stay with a test for as long as it needs them. A port that is freed before its use may
// be given to another socket meanwhile.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace headrace::test {

// A port of all interfaces that no other socket can bind. Nothing listens there. With TCP, the next
// two ports are held too, because a node takes them for its lanes.
class HeldPort {
 public:
  explicit HeldPort(int type = SOCK_DGRAM) : type_(type) {
    for (int tries = 0; !take(); ++tries) {
      release();
      if (tries == 100) FAIL("no port is free");
    }
  }
  ~HeldPort() { release(); }
  HeldPort(const HeldPort&) = delete;
  HeldPort& operator=(const HeldPort&) = delete;

  // Admits the sockets that name the port and set SO_REUSEADDR, as those of a node do. The kernel
  // still gives the port to no socket that asks for a free one.
  void share() const {
    const int on = 1;
    for (const int fd : fds_)
      REQUIRE(::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0);
  }

  std::string endpoint() const { return "tcp://127.0.0.1:" + std::to_string(port); }

  std::uint16_t port = 0;

 private:
  bool take() {
    port = bind_to(0);
    if (port == 0 || type_ != SOCK_STREAM) return port != 0;
    return port < UINT16_MAX - 1 && bind_to(port + 1) != 0 && bind_to(port + 2) != 0;
  }

  // Returns the port that was taken, or 0.
  std::uint16_t bind_to(int wanted) {
    const int fd = fds_.emplace_back(::socket(AF_INET, type_ | SOCK_CLOEXEC, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(wanted));
    socklen_t size = sizeof address;
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    const bool bound = ::bind(fd, generic, size) == 0 && ::getsockname(fd, generic, &size) == 0;
    return bound ? ntohs(address.sin_port) : std::uint16_t{0};
  }

  void release() {
    for (const int fd : fds_) ::close(fd);
    fds_.clear();
  }

  int type_;
  std::vector<int> fds_;
};

// A port for the test's own nodes, across their restarts. While none listens, TCP refuses.
struct ReservedPort final : HeldPort {
  explicit ReservedPort(int type = SOCK_STREAM) : HeldPort(type) { share(); }
};

}  // namespace headrace::test
