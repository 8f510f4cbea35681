// WorkflowService: the outcomes of parts and the facts about workflows, on their way between owners.
#pragma once

#include <optional>

#include "core/engine/store_parts.h"
#include "core/engine/workflow/fact_spreader.h"
#include "core/engine/workflow/outcome_courier.h"
#include "core/engine/workflow/wait_auditor.h"

namespace headrace {

class WorkflowService final : public Service, public OtherOwners {
 public:
  using Service::Service;

  void open();  // Call after JobTransfer has opened.

  void serve(Ticket ticket, call::ReadParts& call);
  void serve(Ticket ticket, call::FindWaits& call);
  void serve(Ticket ticket, call::PutOutcomes& call);
  void serve(Ticket ticket, call::ExchangeFacts& call);

  void on_member(const NodeId& member, bool has_returned);
  void held_up(Nanos duration);
  FactSpreader& spreader() { return *spreader_; }
  void follow_facts();  // Call before the owner ends its turn.
  void end_turn();      // Call after the owner has ended its turn.
  MonoTime next_timer() const;
  bool is_idle() const { return !may_exchange() || (courier_->is_idle() && spreader_->is_idle()); }
  void metrics(MetricList& out) const;

 private:
  std::vector<NodeId> list() const override { return parts_.job_transfer->where().other_owners(); }
  bool is_online(const NodeId& owner) const override;
  bool has_left(const NodeId& owner) const override;
  void hold_workflows();

  bool may_exchange() const;
  Result<void> check_outcomes(const call::PutOutcomes::Rows& rows) const;
  job::WorkflowTable& table() const { return parts_.owner->workflows(); }

  std::optional<OutcomeCourier> courier_;
  std::optional<WaitAuditor> auditor_;
  std::optional<FactSpreader> spreader_;
  MonoTime held_until_ = kNever;  // While the jobs of workflows wait for the facts of other owners.
  bool was_paused_ = false;
  std::size_t retired_owners_ = 0;  // When their marks were last merged.
};

}  // namespace headrace
