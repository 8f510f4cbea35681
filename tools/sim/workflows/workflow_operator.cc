#include "tools/sim/workflows/workflow_operator.h"

#include "core/base/check.h"

namespace headrace::sim {

void WorkflowOperator::stop_job(Tag tag) {
  const auto copy = newest_copy(world_.ledger, tag);
  if (copy && !copy->has_finished()) change(*copy, call::ChangeJobs::How::kStop);
}

void WorkflowOperator::stop_workflow(Tag root) {
  for (const Tag tag : plans_.members(root)) {
    const WorkflowJob& job = plans_.at(tag);
    if (job.mode != PartsMode::kOnError) stop_job(tag);
    if (job.returned != 0) stop_workflow(job.returned);
  }
}

void WorkflowOperator::retry_job(Tag tag) {
  const auto copy = newest_copy(world_.ledger, tag);
  if (copy && copy->has_failed()) change(*copy, call::ChangeJobs::How::kRetry);
}

void WorkflowOperator::retry_from_leaves(Tag tag) {
  const auto copy = newest_copy(world_.ledger, tag);
  if (!copy || !copy->has_failed()) return;
  if (!copy->standing.wait) return change(*copy, call::ChangeJobs::How::kRetry);
  const auto answered = [this, tag, parent = *copy](const Result<Answer>& answer) {
    if (!answer) return;
    call::ReadParts::Page page;
    HEADRACE_CHECK(call::from_bytes(std::get<Bytes>(*answer), page));
    if (page.outcomes.empty()) return change(parent, call::ChangeJobs::How::kRetry);
    const WorkflowJob& job = plans_.at(tag);
    const bool has_returned = parent.standing.wait->mode == PartsMode::kTakeOver;
    for (const PartOutcome& outcome : page.outcomes)
      retry_from_leaves(has_returned ? job.returned : job.parts.at(outcome.index));
  };
  ask(call::ReadParts{machines_[copy->machine]->id(), copy->standing.number, 0, true}, answered);
}

void WorkflowOperator::change(const StoredCopy& copy, call::ChangeJobs::How how) {
  const std::string what = std::string(copy.standing.wait ? "parents " : "parts ") +
                           (how == call::ChangeJobs::How::kStop ? "stopped" : "retried");
  world_.trace.detail(world_.events.now(), "to be among the " + what + ": " + copy.id.hex());
  ask(call::ChangeJobs{machines_[copy.machine]->id(), how, {copy.standing.number}},
      [this, what](const Result<Answer>& answer) {
        if (answer) seen_[what] += std::get<ChangedJobs>(*answer).count;
      });
}

// The last machine never has a store, so it does not retire.
void WorkflowOperator::ask(call::Any call, Machine::Answered answered) {
  Machine& at = *machines_.back();
  if (at.up() && !at.paused())
    at.request(std::move(call), std::move(answered), std::chrono::seconds{5});
}

}  // namespace headrace::sim
