// WorkflowPlans: the random workflows of one run, and what their handlers will do.
//
// Each job has a tag in the Ledger, which all copies of the job share. One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/call/workflow/item.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct WorkflowJob {
  Tag tag = 0, root = 0;     // `root` is set only if the workflow is added twice.
  std::vector<Tag> parts{};  // The only part of an error handler is the job that it watches.
  PartsMode mode = PartsMode::kFail;
  Tag error_handler = 0;
  Tag returned = 0;   // The root of the workflow that the job's handler returns.
  std::string key{};  // The Ledger would expect a parent to run before later jobs of its key.
  std::size_t result_padding = 0;
  bool fails_until_retried = false, stops_on_failure = false, holds_key = false;
  Millis deadline{};
  std::string unique{};
};

class WorkflowPlans final {
 public:
  explicit WorkflowPlans(const Surroundings& world) : world_(world) {}

  // Returns the root. A queue that becomes ordered later would deadlock a job that holds its key.
  Tag plan_workflow(bool is_added_twice, bool may_hold_keys);

  const WorkflowJob* find(Tag tag) const;
  const WorkflowJob& at(Tag tag) const { return jobs_.at(tag); }
  const std::map<Tag, WorkflowJob>& jobs() const { return jobs_; }
  // The jobs that are stored together with `root`. Each job comes before its parts.
  std::vector<Tag> members(Tag root) const;
  // The workflow as an item of a transaction, or of a job's outputs.
  Bytes encode(Tag root, WorkflowOrigin origin) const;

 private:
  Tag plan_tree(unsigned levels, bool may_use_os_level);
  WorkflowJob& plan_job();
  JobSpec spec_of(Tag tag) const;
  Workflow workflow_of(Tag tag) const;

  Surroundings world_;
  std::map<Tag, WorkflowJob> jobs_;
};

}  // namespace headrace::sim
