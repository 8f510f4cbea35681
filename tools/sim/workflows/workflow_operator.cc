#include "tools/sim/workflows/workflow_operator.h"

namespace headrace::sim {

void WorkflowOperator::stop_job(Tag tag) {
  const auto copy = newest_copy(world_.ledger, tag);
  if (!copy) return;
  const NodeId owner = machines_[copy->machine]->id();
  ask(call::ChangeJobs{owner, call::ChangeJobs::How::kStop, {copy->standing.number}},
      [=, this, asked = world_.events.now()](const Result<Answer>& answer) {
        if (!answer) return;
        const auto& changed = std::get<ChangedJobs>(*answer);
        seen_[copy->standing.wait ? "parents stopped" : "parts stopped"] += changed.count;
        if (!changed.stored_stops.empty() && world_.random.chance(0.8))
          confirm({owner, changed.stored_stops}, asked);
      });
}

void WorkflowOperator::confirm(call::ConfirmStops call, MonoTime asked) {
  call.patience = std::chrono::seconds{4};
  ask(call, [=, this](const Result<Answer>& answer) {
    call::ConfirmStops::Reply reply;
    if (!answer || !call::from_bytes(std::get<Bytes>(*answer), reply)) return;
    if (!reply.busy.empty() || !reply.offline.empty()) return;
    ++seen_[call.by_tag ? "stops by tag confirmed" : "stops confirmed"];
    ledger_.stop_confirmed(call.roots.front(), call.by_tag ? asked - ledger_.skew : asked);
  });
}

void WorkflowOperator::retry_job(Tag tag, bool with_parts) {
  const auto copy = newest_copy(world_.ledger, tag);
  if (!copy || !copy->has_failed()) return;
  const NodeId owner = machines_[copy->machine]->id();
  const std::vector numbers{copy->standing.number};
  const JobId root = ledger_.contents(copy->machine, numbers.front()).root();
  ledger_.retry_asked(copy->id);
  Retries& retries = retries_[root];
  retries.overlap = retries.open++ > 0;
  const bool must_be_whole = with_parts && copy->id == root &&
                             ledger_.last_copy(root) == MonoTime{} &&
                             copy->standing.extended->stop_cause != FactKind::kNone;
  const auto answered = [=, this, &retries, asked = world_.events.now()](const auto& answer) {
    if (!answer) return;
    const auto& changed = std::get<ChangedJobs>(*answer);
    seen_[copy->standing.wait ? "parents retried" : "parts retried"] += changed.count;
    if (changed.refused > 0 && changed.why.code == Code::kOutcomeUnknown) return;
    --retries.open;
    if (must_be_whole && changed.count > 0 && !retries.overlap) check_retried(tag);
    seen_["retries refused"] += changed.refused;
    if (changed.refused > 0 && !retries.overlap && ledger_.last_copy(root) > asked)
      world_.ledger.broken(Check::kStopsHold,
                           "a refused retry has copied jobs: " + changed.why.message);
  };
  if (with_parts && copy->standing.wait)
    return ask(call::RetryParents{owner, numbers, Millis{world_.random.below(1000)}}, answered);
  ask(call::ChangeJobs{owner, call::ChangeJobs::How::kRetry, numbers}, answered);
}

// The first retry after a stop leaves out only the jobs that have succeeded, and their parts.
void WorkflowOperator::check_retried(Tag tag) {
  const auto copies = stored_copies(world_.ledger, tag);
  const auto first = std::ranges::find_if_not(copies, &StoredCopy::is_newest);
  if (first == copies.end()) {
    if (std::ranges::none_of(copies, &StoredCopy::has_succeeded))
      world_.ledger.broken(Check::kStopsHold, "a retry has skipped job " + std::to_string(tag));
  } else if (first->standing.wait->mode == PartsMode::kTakeOver) {
    check_retried(plans_.at(tag).returned);
  } else if (first->standing.wait->mode != PartsMode::kOnError) {
    for (const Tag part : plans_.at(tag).parts) check_retried(part);
  }
}

// The last machine never has a store, so it does not retire.
void WorkflowOperator::ask(call::Any call, Machine::Answered answered) {
  Machine& at = *machines_.back();
  if (at.up() && !at.paused())
    at.request(std::move(call), std::move(answered), std::chrono::seconds{5});
}

}  // namespace headrace::sim
