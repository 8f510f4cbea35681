// LoopbackWarning: warns once if a node listens only on loopback in a cluster of several machines.
//
// A network address does not prove that a member is on another machine. But each member that
// listens on all interfaces identifies its machine (wire::Description::loopback), and of two
// different machines at least one is not this node's. Owned by the Peer.
#pragma once

#include <cstdint>
#include <string>

#include "core/turn/turn.h"
#include "core/wire/member.h"

namespace headrace {

class LoopbackWarning final {
 public:
  void on_met(Turn& turn, const wire::Description& self, const wire::Description& member);

 private:
  std::uint64_t first_machine_ = 0;
  std::string first_member_;  // Its name and endpoint.
  bool warned_ = false;
};

}  // namespace headrace
