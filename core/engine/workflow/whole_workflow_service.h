// WholeWorkflowService: the calls that stop, retry or count a workflow at all of its owners.
#pragma once

#include <list>

#include "core/call/workflow/retry.h"
#include "core/engine/workflow/workflow_service.h"

namespace headrace {

class WholeWorkflowService final : public Service {
 public:
  WholeWorkflowService(StoreParts& parts, WorkflowService& workflows)
      : Service(parts), workflows_(workflows) {}

  void serve(Ticket ticket, call::ConfirmStops& call);
  void serve(Ticket ticket, call::RetryParents& call);
  void serve(Ticket ticket, call::RetryStep& call);
  void serve(Ticket ticket, call::CountWorkflow& call);

  void resume_retries();        // Call before the owner ends its turn.
  void answer_confirmations();  // Call afterwards.
  MonoTime next_timer() const;

 private:
  struct Confirmation {
    Ticket ticket{};
    MonoTime until{};
    std::vector<FactKey> stops{};  // Those that are not confirmed yet.
    call::ConfirmStops::Reply reply{};
  };
  struct Retry {
    call::WorkflowRetry steps;
    std::vector<std::function<void(const Result<std::uint64_t>& run)>> callers{};
    CallSeries calls{};
    std::optional<JobId> root{};  // Set if the parent is a root.
  };
  struct Count;

  bool answer(Confirmation& confirmation);
  void check_other_owners(Retry& retry, const job::Job& parent);
  bool resume(Retry& retry);
  void count_here(Ticket ticket, const call::CountWorkflow::Selection& jobs);
  void count_at(const std::shared_ptr<Count>& count, const std::vector<NodeId>& owners);
  job::FactTable& facts() const { return parts_.owner->workflows().facts(); }

  WorkflowService& workflows_;
  OtherOwners& owners_ = workflows_;
  std::list<Confirmation> confirmations_;
  std::map<std::uint64_t, Retry> retries_;  // By the parent's number.
};

}  // namespace headrace
