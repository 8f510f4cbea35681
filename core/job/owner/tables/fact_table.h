// FactTable: the facts about workflows that this owner has stored, and the jobs that they cover.
//
// FactApplier changes those jobs, and FactSpreader (core/engine/workflow) takes the facts to the
// other owners. Owned by the WorkflowTable. No function lets the journal cut its batch, so a fact
// is stored together with the change that has caused it.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "core/call/workflow/fact_calls.h"
#include "core/job_store/journal.h"

namespace headrace::job {

inline constexpr const char* kAnotherPartFailed = "another part of its workflow did not succeed";

class FactTable final {
 public:
  explicit FactTable(Journal& journal) : journal_(journal) {}

  // The engine keeps these up to date.
  struct Conditions {
    NodeId self{};
    bool jobs_travel = false;
    // While the owner asks its peers for facts, the jobs of workflows below this number wait.
    std::uint64_t unchecked_below = 0;
  } conditions;

  struct Entry {
    WorkflowFact fact{};
    MonoTime stored_at{};
    bool is_applied = false;
    std::string refused_kill{};
  };

  Result<void> open(const Now& now, const Snapshot& snapshot);

  // A fact about the add and the run of `job`.
  WorkflowFact fact_about(const Job& job, FactKind kind) const;
  WorkflowFact stop_of(const Job& root) const;
  void declare(Turn& turn, const WorkflowFact& fact);
  // Declares a stop that covers all runs up to now. The stop is in force at once. But its caller may
  // go on to change and count the same jobs, so the stop is applied after release(), or after 1 s.
  void request_stop(Turn& turn, WorkflowFact stop);
  void postpone_release(const Now& now, const Job& job);  // Of the stops that cover the job.
  void release(const FactKey& key);
  const std::map<FactKey, MonoTime>& unreleased() const { return unreleased_; }
  void release_overdue(const Now& now);
  MonoTime next_release() const { return unreleased_.empty() ? kNever : release_at_; }
  void receive(Turn& turn, const WorkflowFact& fact);
  void erase(Turn& turn, const FactKey& key);

  // The facts that cover a job of a workflow.
  std::vector<Entry*> covering(const Job& job);
  // Why the job must be stopped, or kNone.
  FactKind cause_of_stop(const Now& now, const Job& job);
  // Whether the job must not start yet.
  bool holds_back(const Job& job);
  // The first run, from the job's own on, that no stop covers.
  std::uint64_t uncovered_run(const Job& job);
  // The time as a run, raised to the newest mark, which another owner's clock may have set.
  std::uint64_t current_run(const Now& now, const JobId& root) const;
  void apply_again(Entry& entry);
  void spread(const FactKey& key) {
    if (!unreleased_.contains(key)) to_spread_.insert(key);
  }

  // Marks that a job is sent to `owner`, or has come from there.
  void mark_transfer(Turn& turn, const Job& job, const NodeId& owner);
  // Replaces the marks of a retired owner by marks of the zero ID, which all such owners share.
  void merge_marks(Turn& turn, const std::function<bool(const NodeId&)>& is_retired);
  std::vector<NodeId> partners(const JobId& root, std::uint64_t since) const;

  std::map<FactKey, Entry>& all() { return entries_; }
  Entry* find(const FactKey& key);
  const Entry* newest_stop(const JobId& root) const;
  std::set<FactKey>& to_apply() { return to_apply_; }
  std::set<FactKey>& to_spread() { return to_spread_; }
  // The facts that could be lost if this owner left now.
  std::set<FactKey>& unshared() { return unshared_; }

  void invariants() const;  // See core/base/invariant.h.

 private:
  bool store(Turn& turn, const WorkflowFact& fact);
  void mark(Turn& turn, std::uint32_t bucket, const NodeId& owner, std::uint64_t run);

  Journal& journal_;
  std::map<FactKey, Entry> entries_;
  std::map<FactKey, MonoTime> unreleased_;
  std::set<FactKey> to_apply_, to_spread_, unshared_;
  MonoTime release_at_ = kNever;  // No release is due earlier.
  // The newest run that was exchanged with an owner. Many roots share a bucket, so the marks stay
  // few. They may name too many owners, but never too few.
  std::map<std::pair<std::uint32_t, NodeId>, std::uint64_t> marks_;
};

}  // namespace headrace::job
