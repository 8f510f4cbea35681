#include "tools/sim/workflows/workflow_ledger.h"

#include <algorithm>

#include "core/job_store/rows.h"
#include "core/job_store/segment.h"

namespace headrace::sim {
namespace {

std::string job_name(Tag tag) { return "job " + std::to_string(tag); }

bool has_returned_workflow(const StoredCopy& copy) {
  return copy.standing.wait->mode == PartsMode::kTakeOver;
}

// Whether a part with these copies allows a parent of this mode to run.
bool releases_parent(const std::vector<StoredCopy>& part, PartsMode mode) {
  if (mode == PartsMode::kFail) return std::ranges::any_of(part, &StoredCopy::has_succeeded);
  if (mode == PartsMode::kOnError) return std::ranges::any_of(part, &StoredCopy::has_failed);
  return std::ranges::any_of(part, &StoredCopy::has_finished);
}

}  // namespace

// --- Runs.

void WorkflowLedger::submitted(MachineNumber at, const WriteBatch& batch) {
  const auto put = [&](BytesView key, BytesView value) {
    auto in = job::body_of(value);
    if (const auto first = keys::parse_contents(key)) {
      job::each_entry(in, [&](unsigned slot, BytesView entry) {
        job::Job& job = jobs_[{at, job::job_at(job::segment_of(*first), slot)}] = {};
        if (job::decode_contents(entry, job)) job_stored(at, job);
      });
    } else if (WorkflowFact fact; keys::in_space(key, keys::Space::kWorkflowFact) &&
                                  call::from_bytes(in.rest(), fact)) {
      const Nanos doubt = fact.everywhere ? skew : Nanos{};
      if (fact.key.kind != FactKind::kStopped ||
          !stops_.try_emplace(fact.key, events_.now() - doubt).second)
        return;
      Timeline& workflow = workflows_[fact.key.root];
      // If the root has just moved, its next owner can retry before it hears of this stop.
      const bool has_moved = workflow.root_moved_from == at;
      workflow.last_stop = std::max(workflow.last_stop, events_.now() + (has_moved ? skew : doubt));
    }
  };
  batch.each(put, [](BytesView) {});
}

void WorkflowLedger::job_stored(MachineNumber at, const job::Job& job) {
  const MonoTime now = events_.now();
  Timeline& workflow = workflows_[job.root()];
  if (job.link->key.is_zero() && workflow.root_at != at)
    workflow.root_moved_from = std::exchange(workflow.root_at, at);
  const auto [created, is_new] = workflow.created.try_emplace({job.add(), job.id}, now);
  if (!is_new) return;
  const auto& original = job.extras->retry_of;
  if (original) workflow.last_copy = now;
  if (job.link->key.is_zero()) {
    workflow.root_stored[job.run()] = now;
    if (original) workflow.retry_asked[job.run()] = retries_.at(*original);
  } else if (!original) {
    const JobId& parent = job.link->parent;
    created->second = workflow.created.at({job.add(), parent.is_zero() ? job.root() : parent});
  }
}

void WorkflowLedger::dispatched(const Machine& owner, std::uint64_t number) {
  const job::Job& job = contents(owner.plan().number, number);
  if (!job.link) return;
  const Tag tag = tag_of(job.params);
  const auto broken = [&](auto what) { ledger_.broken(Check::kStopsHold, job_name(tag) + what); };
  if (plans_.at(tag).root != 0 && plans_.at(tag).mode != PartsMode::kOnError)
    check_add(tag, job.add());
  const Timeline& workflow = workflows_.at(job.root());
  MonoTime created = workflow.created.at({job.add(), job.id});
  const auto root = workflow.root_stored.find(job.run());
  created = std::clamp(root != workflow.root_stored.end() ? root->second : kNever, created,
                       created + skew);
  ledger_.evaluated({Check::kStopsHold});
  if (created < workflow.confirmed) broken(" starts after a confirmed stop");
  if (job.link->deadline && job.link->deadline < owner.now().wall) broken(" starts too late");
  for (const WorkflowFact& fact : stored_facts(owner)) {
    const auto& [stopped, kind, scope, run] = fact.key;
    if (kind == FactKind::kPartFailed && scope == job.link->scope && run == job.run())
      broken(" starts although its owner knows that another part has failed");
    if (kind == FactKind::kStopped && stopped == job.root() && created < stops_.at(fact.key) &&
        (scope.is_zero() || (scope == job.add() && run == job.run())))
      broken(" starts although its owner knows of its stop");
  }
}

// The ID of a finished job stays at its owner, so a later home accepts a repeat.
void WorkflowLedger::check_add(Tag tag, const JobId& add) {
  const Tag root = plans_.at(tag).root;
  if (adds_.try_emplace(root, add).first->second == add || !repeated_.insert(root).second) return;
  auto roots = copies(root);
  std::erase_if(roots, [&](const StoredCopy& one) { return one.id != ledger_.job(root).plan.id; });
  if (!ledger_.excuses(Exemption::kRepeatElsewhere,
                       std::ranges::any_of(roots, &StoredCopy::has_finished) &&
                           roots.front().machine != roots.back().machine))
    ledger_.broken(Check::kOneOutcome, job_name(tag) + " starts in a second add");
}

void WorkflowLedger::run_begins(const job::HeldJob& held) {
  const WorkflowJob& job = plans_.at(tag_of(held.params));
  for (const Tag part : job.parts) {
    ledger_.evaluated({Check::kParentsWait});
    if (!releases_parent(copies(part), job.mode))
      ledger_.broken(Check::kParentsWait, job_name(job.tag) + " starts despite " + job_name(part));
  }
  if (held.terms->parts != job.parts.size()) {
    ledger_.broken(Check::kPartsSeen, job_name(job.tag) + " arrives with " +
                                          std::to_string(held.terms->parts) + " parts");
  }
}

void WorkflowLedger::parts_read(const job::HeldJob& held,
                                const std::vector<PartOutcome>& outcomes) {
  const WorkflowJob& job = plans_.at(tag_of(held.params));
  for (std::size_t i = 0; i < job.parts.size() && !repeated_.contains(job.root); ++i) {
    const PartOutcome& outcome = outcomes.at(i);
    const bool succeeded = outcome.state == JobState::kSucceeded;
    auto wrong = outcome.index == i ? difference(job.parts[i], outcome) : "another index";
    if (job.mode == PartsMode::kFail && !succeeded) wrong = "a failure";
    ledger_.evaluated({Check::kPartsSeen});
    ++seen_[succeeded ? "results read" : "failures read"];
    if (wrong.empty()) continue;
    ledger_.broken(Check::kPartsSeen,
                   job_name(job.tag) + " reads " + wrong + " for " + job_name(job.parts[i]));
  }
}

void WorkflowLedger::parts_missing(const job::HeldJob& held) {
  runs_without_parts_[held.token] = tag_of(held.params);
}

// Empty if the outcome is that of one of the part's copies.
std::string WorkflowLedger::difference(Tag part, const PartOutcome& outcome) const {
  const auto stored = copies(part);
  const auto copy = std::ranges::find_if(stored, [&](const StoredCopy& one) {
    return one.id == outcome.id && one.has_finished() && one.standing.state == outcome.state;
  });
  if (copy == stored.end()) return "an ID or a state that no owner has recorded";
  if (copy->has_succeeded()) return outcome.body == recorded_result(part) ? "" : "another result";
  if (outcome.body.empty()) return "no error";
  const auto end = ends_.find(copy->standing.answered);
  const bool by_handler = outcome.state == JobState::kError && end != ends_.end() &&
                          end->second.kind == JobEnd::Kind::kCancel;
  return by_handler && outcome.body != end->second.error ? "another error" : "";
}

// Empty if no copy of the job has succeeded.
Bytes WorkflowLedger::recorded_result(Tag tag) const {
  const auto stored = copies(tag);
  const auto copy = std::ranges::find_if(stored, &StoredCopy::has_succeeded);
  if (copy == stored.end()) return {};
  if (has_returned_workflow(*copy)) return recorded_result(plans_.at(tag).returned);
  const auto end = ends_.find(copy->standing.answered);
  return end != ends_.end() ? end->second.result : Bytes{};
}

// --- At the end.

bool WorkflowLedger::has_unfinished_jobs() const {
  return std::ranges::any_of(ledger_.shadows(), [&](const Shadow* shadow) {
    const Shadow::Image& image = shadow->written();
    return std::ranges::any_of(image.jobs, [&](const auto& row) {
      return !is_terminal(row.second.state) && plans_.find(image.tags.at(row.first)) != nullptr;
    });
  });
}

bool WorkflowLedger::has_failed_copy(Tag tag) const {
  return std::ranges::any_of(copies(tag), &StoredCopy::has_failed);
}

void WorkflowLedger::check_workflow(Tag root, bool must_exist) {
  if (repeated_.contains(root)) return;
  const bool exists = !copies(root).empty();
  if (exists) ledger_.evaluated({Check::kWorkflowsFinish, Check::kNotStuck, Check::kAllOrNone});
  if (must_exist && !exists)
    ledger_.broken(Check::kNothingLost, "the workflow of " + job_name(root) + " is gone");
  for (const Tag tag : plans_.members(root)) {
    const WorkflowJob& job = plans_.at(tag);
    if (exists && job.mode == PartsMode::kOnError) {
      check_error_handler(job);
    } else if (copies(tag).empty() == exists) {
      ledger_.broken(Check::kAllOrNone, "only one of " + job_name(tag) + " and its root is stored");
    } else if (exists) {
      check_job(job);
    }
  }
}

void WorkflowLedger::check_job(const WorkflowJob& job) {
  const auto stored = copies(job.tag);
  if (std::ranges::count_if(stored, &StoredCopy::is_newest) != 1)
    ledger_.broken(Check::kOneOutcome, job_name(job.tag) + " does not have one newest copy");
  for (const StoredCopy& copy : stored) check_fate(job, copy);
  if (job.returned == 0) return;
  const bool has_returned = std::ranges::any_of(stored, has_returned_workflow);
  if (!has_returned && !copies(job.returned).empty())
    ledger_.broken(Check::kAllOrNone, job_name(job.tag) + " does not wait for its workflow");
  seen_["workflows returned"] += has_returned ? 1 : 0;
  check_workflow(job.returned, has_returned);
}

void WorkflowLedger::check_fate(const WorkflowJob& job, const StoredCopy& copy) {
  const job::Standing& standing = copy.standing;
  const auto fate = job_name(job.tag) + " is " + std::string(to_string(standing.state));
  if (!copy.has_finished()) return ledger_.broken(Check::kWorkflowsFinish, fate + " in the end");
  if (copy.has_succeeded()) {
    const Bytes result = recorded_result(job.tag);
    if (result.empty() || result.size() != standing.result_bytes ||
        (!standing.result_apart() && result != copy.small_result))
      ledger_.broken(Check::kPartsSeen, fate + " with a result that is not its own");
    return;
  }
  const job::Job& whole = contents(copy.machine, standing.number);
  const FactKind cause = standing.extended->stop_cause;
  if (Timeline& times = workflows_.at(whole.root());
      cause == FactKind::kStopped && times.last_stop < times.retry_asked[whole.run()])
    ledger_.broken(Check::kStopsHold, fate + " by a stop from before its retry");
  seen_["jobs stopped by a deadline"] += cause == FactKind::kDeadline ? 1 : 0;
  seen_["jobs stopped by a failure"] += cause == FactKind::kPartFailed ? 1 : 0;
  const auto end = ends_.find(standing.answered);
  const bool by_handler = end != ends_.end() && end->second.kind == JobEnd::Kind::kCancel;
  if (standing.state != JobState::kError || by_handler) return;
  ++seen_["parents failed by a part"];
  const auto has_failed = [this](Tag part) { return has_failed_copy(part); };
  const bool has_cause =
      has_returned_workflow(copy)
          ? has_failed(job.returned)
          : job.mode == PartsMode::kFail && std::ranges::any_of(job.parts, has_failed);
  if (!has_cause) ledger_.broken(Check::kWorkflowsFinish, fate + " without a cause");
}

// A job's first copy has failed if any copy has, because only unsuccessful copies are retried.
void WorkflowLedger::check_error_handler(const WorkflowJob& handler) {
  if (std::ranges::any_of(copies(handler.tag), &StoredCopy::is_newest)) {
    ++seen_["error handlers kept"];
    return check_job(handler);
  }
  ++seen_["error handlers discarded"];
  if (has_failed_copy(handler.parts.front()))
    ledger_.broken(Check::kWorkflowsFinish, "the error handler " + job_name(handler.tag) +
                                                " is gone, although its job has failed");
}

void WorkflowLedger::check_missing_parts() {
  for (const auto& [token, tag] : runs_without_parts_) {
    for (const Shadow* shadow : ledger_.shadows()) {
      if (shadow->synced().answered.contains(token))
        ledger_.broken(Check::kPartsSeen, job_name(tag) + " has lost an attempt to missing parts");
    }
  }
}

}  // namespace headrace::sim
