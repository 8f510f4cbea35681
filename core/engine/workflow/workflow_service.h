// WorkflowService: the calls about the outcomes of parts, and their way to other owners.
#pragma once

#include <optional>

#include "core/engine/store_parts.h"
#include "core/engine/workflow/outcome_courier.h"
#include "core/engine/workflow/wait_auditor.h"

namespace headrace {

class WorkflowService final : public Service, private OtherOwners {
 public:
  using Service::Service;

  void open();  // Call after JobTransfer has opened.

  void serve(Ticket ticket, call::ReadParts& call);
  void serve(Ticket ticket, call::FindWaits& call);
  void serve(Ticket ticket, call::PutOutcomes& call);

  void end_turn();  // Call after the owner has ended its turn.
  MonoTime next_timer() const;
  bool is_idle() const { return !may_exchange() || courier_->is_idle(); }
  void metrics(MetricList& out) const;

 private:
  std::vector<NodeId> list() const override { return parts_.job_transfer->where().other_owners(); }
  Reach reach_of(const NodeId& owner) const override;
  void find_waits(call::FindWaits call, Found then) override;
  void put_outcomes(call::PutOutcomes call, Stored then) override;

  bool may_exchange() const;
  Result<void> may_store_workflows() const;
  Result<void> check_outcomes(const call::PutOutcomes::Rows& rows) const;
  job::WorkflowTable& table() const { return parts_.owner->workflows(); }

  std::optional<OutcomeCourier> courier_;
  std::optional<WaitAuditor> auditor_;
};

}  // namespace headrace
