// ReplacedStores: finds the offline stores that this store may have replaced. Such a store counts
// as an offline owner, so that `status` reports it and `host forget` finds it.
//
// An offline store with this store's name or address usually means that this store was started in
// the wrong folder, and lacks its jobs. An offline store that only the workers know has probably
// lost its disk. Those workers keep waiting for it, because it is their owner.
//
// The shared records have the names of all stores. But if the cluster has only one store, only the
// other members and the leaves remember that store, and a newcomer does not learn of offline
// members. So those nodes tell the newcomer.
#pragma once

#include <map>

#include "core/context/node_context.h"
#include "core/engine/store_parts.h"

namespace headrace {

void encode(Bytes& out, const ReplacedStore& message);
bool decode(wire::Reader& in, ReplacedStore& message);

// Call when a member's state or advert has changed. The old store may count as offline only after
// the new store has started, so `changed` can be either. Sends a ReplacedStore to the live one.
// `owner` is the owner of a node without a store, and otherwise zero.
void tell_of_replaced_stores(NodeContext& node, const NodeId& changed, const NodeId& owner);

class ReplacedStores final : public Service {
 public:
  using Service::Service;

  // Reads a ReplacedStore message. Fails `in` if the message is malformed.
  void receive(wire::Reader& in);
  // Once a turn.
  void end_turn();

 private:
  bool is_news(const ReplacedStore& store) const;
  void find_in_records();
  void warn_of_namesake(const ReplacedStore& store);

  std::map<NodeId, ReplacedStore> suspects_;
  MonoTime look_at_{};
  bool has_warned_ = false;
};

// Whether `store` has never shared its records with this store.
bool is_unmet(const StoreParts& parts, const NodeId& store);

}  // namespace headrace
