// The switch of a Lan: carries IPv4 packets between the machines' TUN devices, as Ethernet would.
//
// Each machine has a full-duplex port with the link's rate. A packet occupies the sender's port and
// the receiver's port for the time of its Ethernet frames, and arrives half a round trip later. The
// devices pass up to 64 KiB of a TCP stream as one packet, which keeps the switch cheap. Such a
// packet arrives whole, at the time of its last frame. No packet is lost or overtaken.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

#include "headrace/error.h"
#include "tools/bench/lan/machines.h"
#include "transport/system/tcp.h"

namespace headrace::bench {

struct LinkShape {
  std::uint64_t mbit_per_s = 1'000;  // Of each port, in each direction.
  std::uint64_t round_trip_us = 500;
};

// The bytes of TCP data that the switch has delivered, without headers. For Shared memory.
struct PortCounters {
  std::atomic<std::uint64_t> sent{0};
  std::atomic<std::uint64_t> received{0};
};
using SwitchCounters = std::array<PortCounters, kMostLanMachines>;

// Runs in a process of its own, until that process is killed. Returns only with an error.
Result<void> run_switch(const LinkShape& shape, const std::vector<transport::Descriptor>& devices,
                        SwitchCounters& counters);

}  // namespace headrace::bench
