// Machines: where the roles of one measurement run. By default, all roles share this machine and
// talk over loopback. A Lan gives each role a network namespace, and numbers these from 0.
//
// A plain value that may be in Shared memory. It is valid while its Lan exists.
#pragma once

#include <array>
#include <string>

namespace headrace::bench {

inline constexpr unsigned kMostLanMachines = 8;
inline constexpr const char* kLanDevice = "eth0";

struct Machines {
  unsigned count = 0;                              // 0: all roles are on loopback.
  std::array<int, kMostLanMachines> namespaces{};  // Descriptors, which other programs inherit.

  bool are_apart() const { return count > 0; }
  // Moves the calling thread to that machine, with the threads and processes that it starts later.
  // Does nothing on loopback.
  void enter(unsigned machine) const;
  // The machine's IPv4 address. On a LAN, its last byte is the machine's number plus 1.
  std::string address(unsigned machine) const;
  // The argument with which a driver enters that machine: a descriptor, or -1 on loopback.
  std::string descriptor(unsigned machine) const;
};

}  // namespace headrace::bench
