// OwedWorkRecord: writes the shared record in which a new host tells its replica set what earlier
// work is still on the host's disk. The set then keeps the order and the unique keys of that work
// (owing_hosts.h), so the host need not hold back new adds.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <string>
#include <vector>

#include "core/engine/placement_table.h"

namespace headrace {

class OwedWorkRecord final {
 public:
  struct Situation {
    NodeId hosted{};  // The set of which this node has a replica, or zero.
    NodeId owner{};   // The node that stores new jobs, which may be this node. Zero if unknown.
    bool names_other_owner = false;  // The option `owner` names something else than `hosted`.

    bool operator==(const Situation&) const = default;
  };

  OwedWorkRecord(NodeId self, PlacementTable& where) : self_(self), where_(where) {}

  // Returns whether the situation has changed.
  bool follow(const Situation& situation);
  // Whether the owner keeps later jobs behind this node's jobs, once the owner has the record.
  bool is_owed() const;
  // True while no job may leave for the owner, because the record must come first.
  bool must_declare() const;
  // Writes the record. `queues` are those whose jobs under an order or a limit must wait at the set.
  void update(std::vector<std::string> queues, bool is_delivered);

 private:
  bool may_owe() const;

  const NodeId self_;
  PlacementTable& where_;
  Situation situation_;
  bool is_unwritable_ = false;
};

}  // namespace headrace
