// TopicListWarning: warns if an owner node cannot serve this node's consumers with several topics.
//
// Releases 0.1 and 0.2 dispatch only one topic of such a consumer. Each owner is asked for its
// protocol level once in each of its incarnations.
// Owned by the Peer and used by its thread.
#pragma once

#include <map>

#include "core/context/node_context.h"
#include "core/router/call_router.h"

namespace headrace {

class TopicListWarning final {
 public:
  // Both arguments must outlive this object.
  TopicListWarning(NodeContext& node, CallRouter& router) : node_(node), router_(router) {}

  // Call it when the members or the consumers have changed, if a consumer has several topics.
  void ask_new_owners();

 private:
  NodeContext& node_;
  CallRouter& router_;
  std::map<NodeId, Incarnation> asked_;  // An owner that has been offline is asked again.
};

}  // namespace headrace
