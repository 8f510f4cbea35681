// How the nodes of one measurement find each other: one opens and says where, the others join it.
//
// A MeetingPoint lies in Shared memory; one process tells, any number wait.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "headrace/error.h"
#include "headrace/limits/messages.h"
#include "headrace/node.h"
#include "headrace/time.h"
#include "tools/bench/lan/machines.h"
#include "tools/bench/security.h"

namespace headrace::bench {

inline constexpr Millis kStart{20'000};  // for all roles to be there
inline constexpr Millis kCase{600'000};  // no measurement takes longer

struct MeetingPoint {
  std::array<char, limits::kEndpointBytes + 1> endpoint{};
  std::atomic<std::uint32_t> told{0};
  Security security{};  // Of all nodes that meet here. Set it before the roles start.
  bool tcp = false;     // The nodes use only TCP, as between machines. Set it with `security`.
  Machines machines{};  // Set it with `security`. Each role enters its machine before it opens a node.

  // Opens a node that uses the links of this measurement.
  Result<Node> open(NodeOptions options = {}) const;
  void tell(const std::string& where);
  Result<std::string> wait() const;
};

// For NodeOptions::note: prints warnings on standard error, and ignores other log messages.
void print_warning(const NodeNote& note);

// A node without a store that has joined there and knows what the others registered.
Result<Node> join(const MeetingPoint& point, NodeOptions options = {});

}  // namespace headrace::bench
