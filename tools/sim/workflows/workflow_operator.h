// WorkflowOperator: stops and retries the jobs of workflows, with the calls that `headrace job`
// makes. It looks at the disks to find the jobs, and does not repeat a call that has failed.
#pragma once

#include <memory>
#include <vector>

#include "tools/sim/workflows/workflow_ledger.h"

namespace headrace::sim {

class WorkflowOperator final {
 public:
  // The arguments must outlive the operator.
  WorkflowOperator(const Surroundings& world, const std::vector<std::unique_ptr<Machine>>& machines,
                   const WorkflowPlans& plans, WorkflowLedger& ledger, Counts& seen)
      : world_(world), machines_(machines), plans_(plans), ledger_(ledger), seen_(seen) {}

  void stop_job(Tag tag);
  void confirm(call::ConfirmStops call, MonoTime asked);
  void retry_job(Tag tag, bool with_parts);

 private:
  struct Retries {
    unsigned open = 0;  // A retry with an unknown outcome stays open.
    bool overlap = false;
  };
  void check_retried(Tag tag);
  void ask(call::Any call, Machine::Answered answered);

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const WorkflowPlans& plans_;
  WorkflowLedger& ledger_;
  Counts& seen_;
  std::map<JobId, Retries> retries_;  // By root.
};

}  // namespace headrace::sim
