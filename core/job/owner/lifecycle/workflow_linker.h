// WorkflowLinker: gives the jobs of one add their places in a workflow, as the owner creates them.
#pragma once

#include <optional>
#include <vector>

#include "core/job_store/numbering.h"
#include "core/job_store/record.h"

namespace headrace::job {

class WorkflowLinker final {
 public:
  // `returned_to` is the link for the root of a workflow that a handler has returned.
  WorkflowLinker(Numbering& numbers, const std::optional<WorkflowLink>& returned_to)
      : numbers_(numbers), returned_to_(returned_to.value_or(WorkflowLink{})) {}

  // `job` has its number and its ID, and stands at `position` in the add.
  void link(Turn& turn, std::size_t position, const WorkflowStep& step, Job& job) {
    WorkflowLink& link = job.link.edit() = step.returned ? returned_to_ : step.link;
    job.linked = true;
    if (step.wait) job.wait.edit() = *step.wait;
    if (step.distance > 0 && job.wait->mode == PartsMode::kOnError) {
      // An error handler is a workflow of its own, so stopping the failed workflow spares it.
      job.wait.edit().key = created_[position - step.distance].error_key;
    } else if (step.distance > 0) {
      const Created& parent = created_[position - step.distance];
      link.root = parent.root;
      link.key = parent.key;
      link.parent = parent.id == parent.root ? JobId{} : parent.id;
    }
    if (link.root.is_zero()) link.root = job.id;
    if (job.wait && job.wait->key.is_zero()) job.wait.edit().key = numbers_.id_of(job.number);
    if (step.has_error_handler)
      link.error_key = numbers_.id_of(numbers_.take(turn, Numbering::kJobs));
    if (!job.wait && !step.has_error_handler) return;
    created_.resize(position + 1);
    created_[position] = {job.id, link.root, job.wait->key, link.error_key};
  }

 private:
  struct Created {
    JobId id{}, root{}, key{}, error_key{};
  };

  Numbering& numbers_;
  const WorkflowLink returned_to_;
  std::vector<Created> created_;  // By position, for the jobs that later jobs refer to.
};

}  // namespace headrace::job
