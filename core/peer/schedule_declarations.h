// ScheduleDeclarations: keeps the schedules that this node's program or file has declared in force,
// for as long as the node runs. It makes the calls that the Redeclarer asks for.
//
// Owned by the Peer, with a store or not. One thread.
#pragma once

#include "core/context/node_context.h"
#include "core/router/call_router.h"
#include "core/schedule/redeclarer.h"

namespace headrace {

class ScheduleDeclarations final {
 public:
  // Both arguments must outlive this object.
  ScheduleDeclarations(NodeContext& node, CallRouter& router) : node_(node), router_(router) {}

  // Once a turn. `may_ask` is false at a node that closes or has retired.
  void end_turn(bool may_ask);
  MonoTime next_timer() const { return redeclarer_.next_timer(); }

 private:
  NodeContext& node_;
  CallRouter& router_;
  schedule::Redeclarer redeclarer_{node_.config.id, node_.declared};
};

}  // namespace headrace
