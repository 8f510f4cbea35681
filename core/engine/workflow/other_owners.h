// OtherOwners: what the classes of this folder need to know of the other owners, and how they
// call them. The WorkflowService implements it.
#pragma once

#include <functional>
#include <vector>

#include "core/call/workflow/fact_calls.h"
#include "core/turn/turn.h"

namespace headrace {

class OtherOwners {
 public:
  enum class Reach : std::uint8_t {
    kOnline,
    kOffline,  // Or its protocol level is not known yet.
    kTooOld,   // It is online, and can have no job of a workflow.
  };
  // Each call ends once, in a later turn.
  using Found = std::function<void(Result<std::vector<call::FindWaits::Holding>> holdings)>;
  using Stored = std::function<void(bool stored)>;

  virtual std::vector<NodeId> list() const = 0;  // Online or offline, but not retired.
  virtual Reach reach_of(const NodeId& owner) const = 0;
  // Here kTooOld means that the owner stores no facts.
  virtual Reach reach_for_facts(const NodeId& owner) const = 0;
  // Whether the owner is offline, and has passed all its jobs on or has been forgotten.
  // The zero ID stands for any retired owner.
  virtual bool has_left(const NodeId& owner) const = 0;
  // A successful answer has one element for each key.
  virtual void find_waits(call::FindWaits call, Found then) = 0;
  virtual void put_outcomes(call::PutOutcomes call, Stored then) = 0;
  using Exchanged = std::function<void(std::optional<call::ExchangeFacts::Reply> reply)>;
  virtual void exchange_facts(call::ExchangeFacts call, Exchanged then) = 0;

 protected:
  ~OtherOwners() = default;
};

}  // namespace headrace
