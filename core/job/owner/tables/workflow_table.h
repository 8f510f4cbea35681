// WorkflowTable: what this owner has of each wait key: the parent, unfinished parts and outcomes.
//
// Only the outcomes are stored, in the same batch as the part's final state. The owner rebuilds
// the rest from its jobs at each start, so no stored counter can be wrong.
//
// The owner has a parent from the parent's add until the parent succeeds, is retried, moves away
// or leaves the history. Outcomes without a parent are *unclaimed*, and OutcomeCourier takes them
// to the owner that has the parent. Owned by the JobStorage. One thread. Only open() blocks.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <vector>

#include "core/job/owner/tables/fact_table.h"
#include "core/job/owner/tables/outcome_set.h"
#include "core/job_store/journal.h"

namespace headrace::job {

class WorkflowTable final {
 public:
  explicit WorkflowTable(Journal& journal) : journal_(journal) {}

  struct Parent {
    JobId id{};  // Zero if the job is damaged.
    JobId key{};
    std::uint32_t parts = 0;
    PartsMode mode = PartsMode::kFail;
    LaneNumber lane = 0;  // Valid while the parent waits.
    bool waits = false, stops_on_failure = false;
  };
  struct Entry {
    OutcomeSet outcomes{};
    // Job numbers. There are two for a moment if a parent is retried, or comes back after a move.
    std::vector<std::uint64_t> parents{};
    std::uint32_t unfinished_parts = 0;
    bool unwanted = false;      // The outcomes are being erased.
    std::uint64_t version = 0;  // Changes with each change of this entry.
    std::uint64_t arrival = 0;  // The version when the parent or another owner's outcome last came.
    WallTime newest{};          // When the last part finished.
    // The numbers of the unsuccessful parts, which stay in the history for a retry of the parent.
    std::set<std::uint64_t> kept_parts{};
    bool has_overdue_parts = false;  // One of those is past its own retention.
    std::uint32_t cause = 0;         // The last part that has failed for a reason of its own.
  };

  Result<void> open(Turn& turn, const Snapshot& snapshot);

  // --- Jobs. No function lets the journal cut its batch, so call them before the job is written.
  // `count` parts of one parent may be given together, if their numbers follow that of `job`.
  void on_added(
      const Job& job,
      std::size_t count = 1);          // Also for a job that has arrived, or was read at the start.
  void on_found(const Standing& job);  // At the start, for a job that is unreadable.
  void on_finished(Turn& turn, const Job& job);
  // `copy` must have been added.
  void on_retried(const Job& job, const JobId& copy);
  void on_moved_away(const Job& job);
  // The job has returned a workflow, and has a new wait key.
  void on_new_wait(const Job& job);
  void on_wait_ended(std::uint64_t number);
  void on_new_lane(const Standing& parent) { parents_.at(parent.number).lane = parent.lane; }
  // The job has left the history, so the outcomes of its parts are erased.
  void on_removed(std::uint64_t number);
  // The job is past its retention. Returns false if the job must stay for its parent.
  bool on_expired(std::uint64_t number);
  void release_parts(const JobId& key);  // No owner has their parent.
  // The root repeats another add, so its parts and its error handler are deleted.
  void on_duplicate(Turn& turn, Job& root);
  void on_accepted(Job& job);  // The caller must write the job.

  // --- Whole workflows.
  FactTable& facts() { return facts_; }
  const std::set<std::uint64_t>& unaccepted_roots() const { return unaccepted_; }
  // When the FactApplier must examine a job, with the job's number.
  std::set<std::pair<WallTime, std::uint64_t>>& deadlines() { return deadlines_; }
  // The keys of absent parents, for which this owner keeps overdue parts or holds parts back.
  const std::set<JobId>& absent_parents() const { return absent_; }
  // No owner has the parent with this key. Stops the parts that await its acceptance as a root.
  void stop_held_parts(Turn& turn, const JobId& key);

  // --- Outcomes.
  void receive(const KeyOutcomes& outcomes);
  // Another owner has stored this outcome. It is erased unless it has changed since it was sent.
  void erase_delivered(const JobId& key, std::uint32_t index, const OutcomeSet::Rank& rank);
  void erase_unclaimed(const JobId& key);
  // Erases a limited number of unwanted outcomes. Call it once a turn.
  void erase_some(Turn& turn);
  bool is_erasing() const { return !unwanted_.empty() || !released_.empty(); }

  const Entry* find(const JobId& key) const;
  const Parent* find_parent(std::uint64_t number) const;
  // Whether the job waits, and all its parts have finished.
  bool is_complete(std::uint64_t number) const;
  // The numbers of the finished parents that still have unfinished parts.
  std::set<std::uint64_t> open_parents() const;
  std::set<std::uint64_t>& complete_parents() { return complete_; }  // For the ParentDecider.
  const std::set<std::uint64_t>& complete_parents() const { return complete_; }

  const std::set<JobId>& unclaimed_keys() const { return unclaimed_; }
  // Counts the changes after which asking for the parents of unclaimed outcomes is worth a try.
  std::uint64_t unclaimed_news() const { return unclaimed_news_; }
  // The keys whose parents wait for parts that are not here, with the number of those parts.
  const std::map<JobId, std::uint32_t>& incomplete_keys() const { return incomplete_; }
  // No owner has this many of the parts. The mark lasts until the entry changes.
  void mark_stuck(const JobId& key, std::uint32_t lost_parts);
  const std::map<JobId, std::uint32_t>& stuck_keys() const { return stuck_; }

  std::uint64_t waiting_parents() const { return waiting_.size(); }
  const std::set<std::uint64_t>& waiting_numbers() const { return waiting_; }  // Of those parents.
  std::uint64_t unclaimed_outcomes() const;
  bool empty() const { return entries_.empty(); }

  void invariants() const;  // See core/base/invariant.h.

 private:
  struct HeldParts {
    FactKey stop{};
    std::set<std::uint64_t> numbers{};
  };

  void end_hold(const Job& job);
  void add_parent(const Standing& job, const JobId& id);
  void remove_parent(std::uint64_t number, bool erases_outcomes);
  void leave_parts(const Job& job);
  void keep_part(const Job& job);
  void release_part(std::uint64_t number);
  void declare_consequences(Turn& turn, const Job& finished);
  void merge(const JobId& key, const PartOutcome& outcome);
  void erase_outcome(const JobId& key, Entry& entry, std::uint32_t index);
  // Brings the sets of keys and parents up to date, and forgets an entry that has nothing left.
  void changed(const JobId& key);

  Journal& journal_;
  FactTable facts_{journal_};
  std::unordered_map<std::uint64_t, JobId> kept_;  // The wait key of each kept part.
  std::vector<std::uint64_t> released_;            // The parts that the history may erase now.
  std::set<std::pair<WallTime, std::uint64_t>> deadlines_;
  std::unordered_map<JobId, Entry> entries_;
  std::unordered_map<std::uint64_t, Parent> parents_;
  std::set<std::uint64_t> waiting_, complete_, unaccepted_;
  std::set<JobId> unclaimed_, unwanted_, absent_;
  std::map<JobId, HeldParts> held_;  // By WorkflowLink::add, which is the wait key of their root.
  std::map<JobId, std::uint32_t> incomplete_, stuck_;
  std::uint64_t last_version_ = 0, unclaimed_news_ = 0;
  WriteBatch rows_;  // Reused, to save an allocation for each part.
};

}  // namespace headrace::job
