#include "core/job/owner/tables/workflow_table.h"

#include <algorithm>

#include "core/base/invariant.h"
#include "core/base/text.h"
#include "core/job_store/outcome_rows.h"

namespace headrace::job {
namespace {

constexpr std::size_t kOutcomesErasedInTurn = 4'096;

PartOutcome outcome_of(const Job& job) {
  return {.index = job.link->index,
          .copy = job.link->copy,
          .id = job.id,
          .state = job.state,
          .finished = job.finished.value_or(WallTime{}),
          .body = job.state == JobState::kSucceeded ? job.result : job.error};
}

// A parent that has failed keeps its outcomes, because its retry needs them.
bool needs_outcomes(const Standing& job) {
  if (!job.wait || !is_terminal(job.state)) return static_cast<bool>(job.wait);
  return job.state != JobState::kSucceeded && !job.extended->removed && !job.extended->retried_as;
}

void note_outcome(WorkflowTable::Entry& entry, const PartOutcome& outcome, bool has_second_row) {
  const auto rank = outcome.rank();
  entry.outcomes.set(outcome.index, rank, has_second_row);
  entry.newest = std::max(entry.newest, outcome.finished);
  if (!rank.succeeded && rank.is_final && outcome.body != kAnotherPartFailed)
    entry.cause = outcome.index;
}

}  // namespace

Result<void> WorkflowTable::open(Turn& turn, const Snapshot& snapshot) {
  if (auto opened = facts_.open(turn, snapshot); !opened) return opened;
  std::vector<JobId> keys;
  const auto damaged_rows =
      each_outcome(snapshot, [&](const JobId& key, const PartOutcome& outcome, bool has_second) {
        if (keys.empty() || keys.back() != key) keys.push_back(key);
        note_outcome(entries_[key], outcome, has_second);
      });
  if (!damaged_rows) return fail(damaged_rows.error());
  for (const JobId& key : keys) changed(key);
  if (*damaged_rows == 0) return {};
  turn.found_damage();
  turn.note(LogCode::warning("workflow.outcomes_damaged"),
            "the store has " + count_of(*damaged_rows, "damaged outcome") +
                " of parts, whose workflows cannot finish; `headrace status` will name them");
  return {};
}

// --- Jobs.

void WorkflowTable::on_found(const Standing& job) {
  if (needs_outcomes(job)) add_parent(job, {});
}

void WorkflowTable::on_added(const Job& job, std::size_t count) {
  if (needs_outcomes(job)) add_parent(job, job.id);
  if (is_terminal(job.state)) return keep_part(job);
  if (const auto& deadline = job.link->deadline) {
    for (std::size_t i = 0; i < count; ++i) deadlines_.emplace(*deadline, job.number + i);
  }
  if (job.extended->awaits_root && job.is_root() && job.waits()) unaccepted_.insert(job.number);
  if (job.extended->awaits_root && !job.link->key.is_zero()) {
    held_[job.add()].stop = facts_.fact_about(job, FactKind::kStopped).key;
    for (std::size_t i = 0; i < count; ++i) held_[job.add()].numbers.insert(job.number + i);
    changed(entries_.try_emplace(job.add()).first->first);
  }
  for (FactTable::Entry* entry : facts_.covering(job)) facts_.apply_again(*entry);
  for (const JobId& key : {job.link->key, job.link->error_key}) {
    if (key.is_zero()) continue;
    entries_[key].unfinished_parts += static_cast<std::uint32_t>(count);
    changed(key);
  }
}

void WorkflowTable::on_finished(Turn& turn, const Job& job) {
  needs_outcomes(job) ? on_wait_ended(job.number) : remove_parent(job.number, true);
  const WorkflowLink& link = *job.link;
  const bool is_duplicate = job.extended->stop_cause == FactKind::kDuplicate;
  if (!link.key.is_zero() && !is_duplicate) merge(link.key, outcome_of(job));
  if (!link.error_key.is_zero()) {
    // An error handler has one part, and never sees a result.
    const bool succeeded = job.state == JobState::kSucceeded || is_duplicate;
    merge(link.error_key, {.id = job.id,
                           .state = succeeded ? JobState::kSucceeded : job.state,
                           .finished = job.finished.value_or(WallTime{}),
                           .body = succeeded ? Bytes{} : job.error});
  }
  if (job.state != JobState::kSucceeded && !is_duplicate) declare_consequences(turn, job);
  keep_part(job);
  leave_parts(job);
}

void WorkflowTable::declare_consequences(Turn& turn, const Job& job) {
  const auto stop_parts = [&](const JobId& key) {
    WorkflowFact fact = facts_.fact_about(job, FactKind::kPartFailed);
    fact.key.scope = key;
    facts_.declare(turn, fact);
  };
  const FactKind cause = job.extended->stop_cause;
  if (job.link->stops_siblings() && (cause == FactKind::kNone || cause == FactKind::kDeadline))
    stop_parts(job.link->key);
  if (job.wait->stops_on_failure && cause == FactKind::kPartFailed) stop_parts(job.wait->key);
  // No home will accept this root any more.
  if (job.extended->awaits_root && job.is_root() && cause == FactKind::kNone)
    facts_.declare(turn, facts_.fact_about(job, FactKind::kStopped));
  // The parent's owner must hear of a stop before the outcome, or the parent could start.
  for (const FactTable::Entry* entry : facts_.covering(job)) facts_.spread(entry->fact.key);
}

void WorkflowTable::on_duplicate(Turn& turn, Job& root) {
  if (root.add().is_zero() || root.link->copy > 0) return;
  root.extended.edit().stop_cause = FactKind::kDuplicate;
  if (root.wait) facts_.declare(turn, facts_.fact_about(root, FactKind::kDuplicate));
  if (root.link->error_key.is_zero()) return;
  merge(root.link->error_key, {.id = root.id, .finished = turn.wall});
  changed(root.link->error_key);
}

void WorkflowTable::on_accepted(Job& job) {
  job.extended.edit().awaits_root = false;
  unaccepted_.erase(job.number);
  end_hold(job);
}

void WorkflowTable::end_hold(const Job& job) {
  const auto at = held_.find(job.add());
  if (at == held_.end() || at->second.numbers.erase(job.number) == 0) return;
  if (!at->second.numbers.empty()) return;
  held_.erase(at);
  changed(job.add());
}

// The root may have been a duplicate, so its parts must not run.
void WorkflowTable::stop_held_parts(Turn& turn, const JobId& key) {
  const auto at = held_.find(key);
  if (at == held_.end() || facts_.find(at->second.stop) != nullptr) return;
  const FactKey& stop = at->second.stop;
  facts_.declare(turn, {stop, facts_.conditions.self, stop.through});
  turn.note(LogCode::warning("workflow.root_lost"),
            "stopping the parts of workflow " + stop.root.hex() +
                ", because they wait for a root that no owner has; add the workflow again");
}

void WorkflowTable::on_removed(std::uint64_t number) {
  remove_parent(number, true);
  release_part(number);
}

bool WorkflowTable::on_expired(std::uint64_t number) {
  const auto at = kept_.find(number);
  if (at == kept_.end()) {
    remove_parent(number, true);
    return true;
  }
  if (!std::exchange(entries_.at(at->second).has_overdue_parts, true)) changed(at->second);
  return false;
}

void WorkflowTable::keep_part(const Job& job) {
  const JobId& key = job.link->key;
  if (key.is_zero() || job.state == JobState::kSucceeded || job.extended->removed ||
      job.extended->retried_as || entries_[key].unwanted)
    return;
  entries_[key].kept_parts.insert(job.number);
  kept_[job.number] = key;
}

void WorkflowTable::release_part(std::uint64_t number) {
  const auto kept = kept_.extract(number);
  if (!kept) return;
  Entry& entry = entries_.at(kept.mapped());
  if (entry.has_overdue_parts) released_.push_back(number);
  entry.kept_parts.erase(number);
  if (entry.kept_parts.empty()) changed(kept.mapped());
}

void WorkflowTable::release_parts(const JobId& key) {
  if (const Entry* entry = find(key)) {
    for (const auto number : std::set(entry->kept_parts)) release_part(number);
  }
}

void WorkflowTable::on_retried(const Job& job, const JobId& copy) {
  remove_parent(job.number, false);
  release_part(job.number);
  if (job.link->key.is_zero() || job.state == JobState::kSucceeded) return;
  PartOutcome outcome = outcome_of(job);
  ++outcome.copy;
  outcome.retried_as = copy;
  merge(job.link->key, outcome);
  changed(job.link->key);
}

void WorkflowTable::on_moved_away(const Job& job) {
  remove_parent(job.number, false);
  is_terminal(job.state) ? release_part(job.number) : leave_parts(job);
}

void WorkflowTable::on_new_wait(const Job& job) {
  remove_parent(job.number, true);
  journal_.segments().workflows().add(job);
  add_parent(job, job.id);
}

void WorkflowTable::on_wait_ended(std::uint64_t number) {
  const auto at = parents_.find(number);
  if (at == parents_.end() || !std::exchange(at->second.waits, false)) return;
  waiting_.erase(number);
  complete_.erase(number);
  unaccepted_.erase(number);
  changed(at->second.key);
}

void WorkflowTable::add_parent(const Standing& job, const JobId& id) {
  const PartsWait& wait = *job.wait;
  parents_[job.number] = {id,       wait.key,   wait.parts,           wait.mode,
                          job.lane, wait.waits, wait.stops_on_failure};
  if (wait.waits) waiting_.insert(job.number);
  Entry& entry = entries_[wait.key];
  entry.parents.push_back(job.number);
  entry.unwanted = false;
  entry.arrival = ++last_version_;
  changed(wait.key);
}

void WorkflowTable::remove_parent(std::uint64_t number, bool erases_outcomes) {
  if (!parents_.contains(number)) return;
  on_wait_ended(number);
  const JobId key = parents_.extract(number).mapped().key;
  Entry& entry = entries_.at(key);
  std::erase(entry.parents, number);
  const bool unwanted = entry.unwanted = erases_outcomes && entry.parents.empty();
  changed(key);
  if (unwanted) release_parts(key);
}

// A part whose record was unreadable at the start has not been counted.
void WorkflowTable::leave_parts(const Job& job) {
  const WorkflowLink& link = *job.link;
  if (link.deadline) deadlines_.erase({*link.deadline, job.number});
  end_hold(job);
  for (const JobId& key : {link.key, link.error_key}) {
    if (key.is_zero()) continue;
    if (auto& count = entries_[key].unfinished_parts; count > 0) --count;
    changed(key);
  }
}

// --- Outcomes.

void WorkflowTable::merge(const JobId& key, const PartOutcome& outcome) {
  Entry& entry = entries_[key];
  if (entry.unwanted || entry.outcomes.rank_of(outcome.index) >= outcome.rank()) return;
  note_outcome(entry, outcome, put_outcome_rows(rows_, key, outcome));
  journal_.attach(rows_);
  rows_.clear();
}

void WorkflowTable::receive(const KeyOutcomes& outcomes) {
  for (const PartOutcome& outcome : outcomes.outcomes) {
    const auto& parents = entries_[outcomes.key].parents;
    if (parents.empty() || outcome.index < parents_.at(parents.front()).parts)
      merge(outcomes.key, outcome);
  }
  entries_[outcomes.key].arrival = ++last_version_;
  changed(outcomes.key);
}

void WorkflowTable::erase_delivered(const JobId& key, std::uint32_t index,
                                    const OutcomeSet::Rank& rank) {
  const auto at = entries_.find(key);
  if (at == entries_.end() || at->second.outcomes.rank_of(index) != rank) return;
  erase_outcome(key, at->second, index);
  changed(key);
}

void WorkflowTable::erase_unclaimed(const JobId& key) {
  if (!unclaimed_.contains(key)) return;
  entries_.at(key).unwanted = true;
  changed(key);
}

void WorkflowTable::erase_some(Turn& turn) {
  for (const auto number : std::exchange(released_, {})) {
    if (journal_.segments().release(number)) remove_parent(number, true);
  }
  for (auto left = kOutcomesErasedInTurn; left > 0 && !unwanted_.empty();) {
    const JobId key = *unwanted_.begin();
    Entry& entry = entries_.at(key);
    for (; left > 0 && !entry.outcomes.empty(); --left)
      erase_outcome(key, entry, entry.outcomes.last());
    changed(key);
    journal_.cut(turn);
  }
}

void WorkflowTable::erase_outcome(const JobId& key, Entry& entry, std::uint32_t index) {
  erase_outcome_rows(rows_, key, index, entry.outcomes.erase(index));
  journal_.attach(rows_);
  rows_.clear();
}

void WorkflowTable::changed(const JobId& key) {
  Entry& entry = entries_.at(key);
  entry.version = ++last_version_;
  const bool has_outcomes = !entry.outcomes.empty();
  const auto list_if = [&](std::set<JobId>& keys, bool listed) {
    listed ? void(keys.insert(key)) : void(keys.erase(key));
  };
  const bool is_unclaimed = has_outcomes && entry.parents.empty() && !entry.unwanted;
  list_if(unclaimed_, is_unclaimed);
  list_if(unwanted_, has_outcomes && entry.unwanted);
  entry.has_overdue_parts &= !entry.kept_parts.empty();
  const bool holds_parts = held_.contains(key);
  list_if(absent_, (entry.has_overdue_parts || holds_parts) && entry.parents.empty());
  if (is_unclaimed) ++unclaimed_news_;
  stuck_.erase(key);

  std::uint32_t elsewhere = 0;
  for (const auto number : entry.parents) {
    const Parent& parent = parents_.at(number);
    if (!parent.waits) continue;
    const auto open = parent.parts - std::min(parent.parts, entry.outcomes.finished());
    open == 0 ? void(complete_.insert(number)) : void(complete_.erase(number));
    elsewhere = open - std::min(open, entry.unfinished_parts);
  }
  elsewhere > 0 ? void(incomplete_[key] = elsewhere) : void(incomplete_.erase(key));
  // An unwanted entry stays for its unfinished parts, so that their outcomes are not stored.
  if (!has_outcomes && entry.parents.empty() && entry.unfinished_parts == 0 &&
      entry.kept_parts.empty() && !holds_parts)
    entries_.erase(key);
}

// --- Queries.

const WorkflowTable::Entry* WorkflowTable::find(const JobId& key) const {
  const auto at = entries_.find(key);
  return at != entries_.end() ? &at->second : nullptr;
}

const WorkflowTable::Parent* WorkflowTable::find_parent(std::uint64_t number) const {
  const auto at = parents_.find(number);
  return at != parents_.end() ? &at->second : nullptr;
}

bool WorkflowTable::is_complete(std::uint64_t number) const {
  const Parent* parent = find_parent(number);
  return parent != nullptr && parent->waits &&
         entries_.at(parent->key).outcomes.finished() >= parent->parts;
}

std::set<std::uint64_t> WorkflowTable::open_parents() const {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, parent] : parents_) {
    if (!parent.waits && entries_.at(parent.key).outcomes.finished() < parent.parts)
      numbers.insert(number);
  }
  return numbers;
}

void WorkflowTable::mark_stuck(const JobId& key, std::uint32_t lost_parts) {
  if (lost_parts == 0 || !incomplete_.contains(key)) return void(stuck_.erase(key));
  if (!stuck_.insert_or_assign(key, lost_parts).second) return;
  // A stopped parent may be waiting for the lost parts to end.
  for (const auto number : entries_.at(key).parents) {
    if (!parents_.at(number).id.is_zero()) deadlines_.emplace(WallTime{}, number);
  }
}

std::uint64_t WorkflowTable::unclaimed_outcomes() const {
  std::uint64_t count = 0;
  for (const JobId& key : unclaimed_) count += entries_.at(key).outcomes.size();
  return count;
}

void WorkflowTable::invariants() const {
  facts_.invariants();
  std::size_t parents = 0, unclaimed = 0, unwanted = 0;
  std::uint64_t waiting = 0;
  for (const auto& [key, entry] : entries_) {
    HEADRACE_INVARIANT(!entry.unwanted || entry.parents.empty(),
                       "The outcomes of a parent are not erased while the owner has the parent.");
    parents += entry.parents.size();
    if (!entry.outcomes.empty() && entry.parents.empty()) ++(entry.unwanted ? unwanted : unclaimed);
    for (const auto number : entry.parents) {
      const Parent* parent = find_parent(number);
      HEADRACE_INVARIANT(parent != nullptr && parent->key == key,
                         "A wait key lists only its own parents.");
      waiting += parent->waits ? 1 : 0;
    }
  }
  HEADRACE_INVARIANT(parents == parents_.size() && waiting == waiting_.size(),
                     "Each parent is listed at its wait key, and is counted while it waits.");
  HEADRACE_INVARIANT(unclaimed == unclaimed_.size() && unwanted == unwanted_.size(),
                     "Outcomes without a parent are either offered to other owners or erased.");
}

}  // namespace headrace::job
