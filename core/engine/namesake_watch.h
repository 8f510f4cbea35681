// NamesakeWatch: warns if the cluster knows an offline store with this store's name or address. That
// usually means that the store was started in the wrong folder, and lacks its jobs. The other store
// then counts as an offline owner, so that `status` reports it and `host forget` finds it.
//
// The shared records have the names of all stores. But if the cluster has only one store, only the
// other members and the leaves remember that store, and a newcomer does not learn of offline
// members. So those nodes tell the newcomer.
#pragma once

#include <map>

#include "core/context/node_context.h"
#include "core/engine/store_parts.h"

namespace headrace {

struct Namesake {
  NodeId store{};
  bool has_name = false;  // Otherwise that store has the receiver's address.
};
void encode(Bytes& out, const Namesake& message);
bool decode(wire::Reader& in, Namesake& message);

// Call when a member's state or advert has changed. The old store may count as offline only after
// the new store has started, so `changed` can be either. Sends a Namesake message to the live one.
void tell_of_namesakes(NodeContext& node, const NodeId& changed);

class NamesakeWatch final : public Service {
 public:
  using Service::Service;

  // Reads a Namesake message. Fails `in` if the message is malformed.
  void receive(wire::Reader& in);
  // Once a turn.
  void end_turn();

 private:
  void find_in_records();

  std::map<NodeId, std::string> suspects_;  // What each of these stores shares with this one.
  MonoTime look_at_{};
  bool has_warned_ = false;
};

}  // namespace headrace
