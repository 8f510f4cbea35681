// OtherOwners: what the classes of this folder need to know of the other owners. The
// WorkflowService implements it.
#pragma once

#include <vector>

#include "core/call/workflow/fact_calls.h"
#include "core/engine/owner_calls.h"

namespace headrace {

class OtherOwners {
 public:
  virtual std::vector<NodeId> list() const = 0;           // Online or offline, but not retired.
  virtual bool is_online(const NodeId& owner) const = 0;  // False until its advert has arrived.
  // Whether the owner is offline, and has passed all its jobs on or has been forgotten.
  // The zero ID stands for any retired owner.
  virtual bool has_left(const NodeId& owner) const = 0;

 protected:
  ~OtherOwners() = default;
};

}  // namespace headrace
