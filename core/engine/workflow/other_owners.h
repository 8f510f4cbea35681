// OtherOwners: what the classes of this folder need to know of the other owners. The
// WorkflowService implements it.
#pragma once

#include <vector>

#include "core/call/workflow/fact_calls.h"
#include "core/engine/owner_calls.h"

namespace headrace {

class OtherOwners {
 public:
  enum class Reach : std::uint8_t {
    kOnline,
    kOffline,  // Or its protocol level is not known yet.
    kTooOld,   // It is online, and can have no job of a workflow.
  };

  virtual std::vector<NodeId> list() const = 0;  // Online or offline, but not retired.
  virtual Reach reach_of(const NodeId& owner) const = 0;
  // Here kTooOld means that the owner stores no facts.
  virtual Reach reach_for_facts(const NodeId& owner) const = 0;
  // Whether the owner is offline, and has passed all its jobs on or has been forgotten.
  // The zero ID stands for any retired owner.
  virtual bool has_left(const NodeId& owner) const = 0;

 protected:
  ~OtherOwners() = default;
};

}  // namespace headrace
