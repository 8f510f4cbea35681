// ForgetfulNat: imitates a NAT between leaves and their store that loses its table. Both ends of
// each open connection then discard all packets, while new connections work. This needs no root.
//
// The object belongs in Shared memory. forget() blocks, and the processes of both ends call serve().
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace headrace::bench {

class ForgetfulNat final {
 public:
  enum class End : std::uint8_t { kNone, kLeaf, kStore };

  void serve(End end);                // Returns when the NAT has forgotten this process.
  void forget(std::uint64_t leaves);  // Throws unless each leaf has lost both its connections.

 private:
  std::atomic<End> turn_{End::kNone};
  std::atomic<std::uint32_t> leaf_processes_{0};  // Those that are in serve().
  std::atomic<std::uint64_t> lost_at_store_{0};
  std::array<std::atomic<bool>, UINT16_MAX + 1> is_leaf_port_{};
};

}  // namespace headrace::bench
