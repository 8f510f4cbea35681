// WorkflowLedger: the checks of a workflow's jobs. It compares what handlers see with the disks.
//
// kParentsWait: a job starts only after its parts have finished, in a way that its mode allows.
// kPartsSeen: a parent reads the recorded outcome of each part, in the order of the parts.
// kWorkflowsFinish: every stored job finishes, and fails for its parts only if a part has failed.
// kStopsHold: no job starts after its stop is confirmed or known at its owner, or after its deadline.
// No earlier stop ends a retry. Events that only two clocks can order are concurrent within `skew`.
//
// Each run returns a result of its own, so the token in a job's record tells which result counts.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/sim/workflows/stored_copies.h"
#include "tools/sim/workflows/workflow_plans.h"

namespace headrace::sim {

using Counts = std::map<std::string, std::uint64_t>;

class WorkflowLedger final {
 public:
  // The arguments must outlive the ledger.
  WorkflowLedger(const Surroundings& world, const WorkflowPlans& plans, Counts& seen)
      : ledger_(world.ledger), events_(world.events), plans_(plans), seen_(seen) {}

  Nanos skew{};  // The greatest difference between two clocks.

  void submitted(MachineNumber at, const WriteBatch& batch);
  void dispatched(const Machine& owner, std::uint64_t number);
  void stop_confirmed(const JobId& root, MonoTime asked) { workflows_[root].confirmed = asked; }
  void retry_asked(const JobId& job) { retries_.try_emplace(job, events_.now()); }
  MonoTime last_copy(const JobId& root) { return workflows_[root].last_copy; }
  const job::Job& contents(MachineNumber at, std::uint64_t number) { return jobs_[{at, number}]; }
  void run_begins(const job::HeldJob& held);
  void parts_read(const job::HeldJob& held, const std::vector<PartOutcome>& outcomes);
  // The run fails because its owner lacks some outcomes, which may happen only to an outdated run.
  void parts_missing(const job::HeldJob& held);
  void run_ends(const job::HeldJob& held, const JobEnd& end) { ends_[held.token] = end; }

  bool has_unfinished_jobs() const;
  // Call once for each workflow, at the end.
  void check_workflow(Tag root, bool must_exist);
  void check_missing_parts();

 private:
  struct Timeline {
    MonoTime confirmed{}, last_stop{}, last_copy{};
    std::optional<MachineNumber> root_at{}, root_moved_from{};
    std::map<std::uint64_t, MonoTime> root_stored{}, retry_asked{};  // By run.
    // By add and ID. A part is as old as its parent, unless a retry has made the part.
    std::map<std::pair<JobId, JobId>, MonoTime> created{};
  };
  void job_stored(MachineNumber at, const job::Job& job);
  void check_add(Tag tag, const JobId& add);
  std::vector<StoredCopy> copies(Tag tag) const { return stored_copies(ledger_, tag); }
  bool has_failed_copy(Tag tag) const;
  Bytes recorded_result(Tag tag) const;
  std::string difference(Tag part, const PartOutcome& outcome) const;
  void check_job(const WorkflowJob& job);
  void check_fate(const WorkflowJob& job, const StoredCopy& copy);
  void check_error_handler(const WorkflowJob& handler);

  Ledger& ledger_;
  EventQueue& events_;
  const WorkflowPlans& plans_;
  Counts& seen_;
  std::map<std::pair<MachineNumber, std::uint64_t>, job::Job> jobs_;
  std::map<JobId, Timeline> workflows_;
  std::map<FactKey, MonoTime> stops_;
  std::map<JobId, MonoTime> retries_;
  std::map<wire::Token, JobEnd> ends_;
  std::map<Tag, JobId> adds_;  // By root: the add whose jobs have started.
  std::set<Tag>
      repeated_;  // The roots with two such adds, whose jobs the ledger cannot tell apart.
  std::map<wire::Token, Tag> runs_without_parts_;
};

}  // namespace headrace::sim
