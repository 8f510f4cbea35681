// TransferService: serves the calls about queue moves and hand-overs, and redirects the calls that
// wait for a job that has moved to another owner.
#pragma once

#include "core/engine/held_adds.h"
#include "core/engine/store_parts.h"

namespace headrace {

class TransferService final : public Service {
 public:
  using Service::Service;

  // Call after the relay has opened. Fails with kStore, or kForbidden if the store has retired.
  Result<void> open(const Snapshot& store);

  void serve(Ticket ticket, call::FindIds& call);
  void serve(Ticket ticket, call::FindAdds& call);
  void serve(Ticket ticket, call::KeepIds& call);
  void make_change(Ticket ticket, const call::MoveQueue& call);
  void make_change(Ticket ticket, const call::HandOver& call);
  // Takes an add that must wait for the end of a hand-over, and returns true.
  bool hold_add(Ticket ticket, call::Any& call);

  void follow_placement();
  // Notifies the replica of this node if its set has retired.
  void report_retired_set();
  // Once a turn, before jobs are dispatched. `store` is asked again about the adds that were held.
  void follow_hand_over(const StorePort& store);
  // Logs a warning if the node closes with jobs that other nodes would run.
  void warn_of_stranded_jobs();
  // Whether the node knows the consumers well enough for that warning.
  bool knows_consumers(const Now& now) const;

  Error has_retired() const;
  const std::vector<NodeId>& succeeds() const { return succeeds_; }  // See NodeAdvert.

 private:
  void follow_used_set();
  OwedWorkRecord::Situation situation() const;
  void left(const job::Job& job, const NodeId& to);

  bool holds_adds_ = false;  // For a hand-over.
  HeldAdds held_adds_;
  bool placement_changed_ = false;  // In this turn.
  std::vector<NodeId> succeeds_;
};

}  // namespace headrace
