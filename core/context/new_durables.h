// NewDurables: the durable registrations that a node without a store has just learned of.
//
// The owner of such a node routes its durable events, and may learn of a registration later than
// the node's own wait_listener() does. So for a short time each publish names the newest record of
// each advert, and the owner keeps events unrouted until it has those records.
//
// Owned by the OwnerRouting and called by its thread. Plain state.
#pragma once

#include <map>

#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

class SharedSettings;

class NewDurables final {
 public:
  // `durables` is NodeAdvert::durables of the store `node`.
  void heard(MonoTime now, const NodeId& node, BytesView durables);
  // Returns the value of Transact::announced.
  Bytes announce(MonoTime now) const;
  // At the owner, makes `settings` wait for the records that a publisher has announced.
  static void expect(SharedSettings& settings, MonoTime now, BytesView announced);

 private:
  struct Newest {
    MonoTime heard_at;
    Bytes record;  // In the encoding of announce().
  };

  std::map<NodeId, Newest> newest_;
};

}  // namespace headrace
