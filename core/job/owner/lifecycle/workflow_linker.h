// WorkflowLinker: gives the jobs of one add their places in a workflow, as the owner creates them.
#pragma once

#include <map>
#include <optional>

#include "core/job/owner/tables/fact_table.h"

namespace headrace::job {

class WorkflowLinker final {
 public:
  // `returned_to` is the link for the root of a workflow that a handler has returned.
  WorkflowLinker(Numbering& numbers, FactTable& facts,
                 const std::optional<WorkflowLink>& returned_to)
      : numbers_(numbers), facts_(facts), returned_to_(returned_to) {}

  // `job` has its number, its ID, its time and its options, and stands at `position` in the add.
  void link(Turn& turn, std::size_t position, const WorkflowStep& step, Job& job) {
    WorkflowLink& link = job.link.edit() = step.returned ? *returned_to_ : step.link;
    job.linked = true;
    if (step.wait) job.wait.edit() = *step.wait;
    if (step.distance > 0 && job.wait->mode == PartsMode::kOnError) {
      // An error handler is a workflow of its own, so stopping the failed workflow spares it.
      job.wait.edit().key = created_.at(position - step.distance).error_key;
    } else if (step.distance > 0) {
      const Created& parent = created_.at(position - step.distance);
      link = parent.of_parts;
      link.index = step.link.index;
      if (parent.awaits_root) job.extended.edit().awaits_root = true;
    }
    if (link.root.is_zero()) {
      link.root = job.id;
      link.add = numbers_.id_of(job.number);
      if (const auto run = facts_.uncovered_run(job); run != job.run()) link.run = run;
    }
    if (job.extras->has_deadline()) {
      const WallTime own = job.extras->deadline.value_or(job.added + job.extras->deadline_in);
      if (link.deadline && own < *link.deadline &&
          link.later_deadlines.size() < limits::kWorkflowLevels)
        link.later_deadlines.push_back(run_at(*link.deadline));
      link.deadline = std::min(own, link.deadline.value_or(own));
    }
    if (job.wait && job.wait->key.is_zero()) {
      job.wait.edit().key = numbers_.id_of(job.number);
      job.wait.edit().stops_on_failure = step.stops_on_failure;
    }
    if (step.has_error_handler)
      link.error_key = numbers_.id_of(numbers_.take(turn, Numbering::kJobs));
    if (job.wait || step.has_error_handler)
      created_[position] = {link_of_parts(job, *job.wait), link.error_key,
                            job.extended->awaits_root};
  }

  // What the parts inherit from a job that waits for them with `wait`.
  static WorkflowLink link_of_parts(const Job& job, const PartsWait& wait) {
    return {.root = job.first_root(),
            .key = wait.key,
            .parent = job.id == job.first_root() ? JobId{} : job.id,
            .add = job.link ? job.link->add : wait.key,
            .run = wait.mode == PartsMode::kTakeOver ? job.run() : job.link->run,
            .scope = wait.stops_on_failure ? wait.key : job.link->scope,
            .deadline = job.link->deadline,
            .held_keys = job.link->held_keys,
            .later_deadlines = job.link->later_deadlines};
  }

 private:
  struct Created {
    WorkflowLink of_parts{};
    JobId error_key{};
    bool awaits_root = false;
  };

  Numbering& numbers_;
  FactTable& facts_;
  const std::optional<WorkflowLink>& returned_to_;
  std::map<std::size_t, Created> created_;  // By position, for the jobs that later jobs refer to.
};

}  // namespace headrace::job
