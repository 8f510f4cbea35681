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
                   const WorkflowPlans& plans, Counts& seen)
      : world_(world), machines_(machines), plans_(plans), seen_(seen) {}

  void stop_job(Tag tag);
  void stop_workflow(Tag root);
  void retry_job(Tag tag);  // The job alone, whatever its parts and its parent do.
  // Retries the unsuccessful jobs below `tag` that have no unsuccessful parts, or else that job.
  // So a retry of a workflow takes one call of this function for each level.
  void retry_from_leaves(Tag tag);

 private:
  void change(const StoredCopy& copy, call::ChangeJobs::How how);
  void ask(call::Any call, Machine::Answered answered);

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const WorkflowPlans& plans_;
  Counts& seen_;
};

}  // namespace headrace::sim
