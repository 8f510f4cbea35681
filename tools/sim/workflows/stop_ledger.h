// StopLedger: the check kStopsHold. A job does not start at an owner that has stored its stop, after
// a confirmed stop, or after its deadline. No earlier stop ends a retry.
//
// The ledger orders jobs and stops by simulated time, and not by the numbers of their runs. Events
// that only the clocks of two machines can order count as concurrent within the clocks' difference.
#pragma once

#include "core/call/workflow/fact_calls.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

std::vector<WorkflowFact> stored_facts(const Machine& machine);

class StopLedger final {
 public:
  explicit StopLedger(const Surroundings& world) : world_(world) {}

  void submitted(MachineNumber at, const WriteBatch& batch);
  void dispatched(const Machine& owner, std::uint64_t number);
  void check_stopped(const job::Job& job);  // At the end, for a job that a stop has ended.
  void stop_confirmed(const JobId& root, MonoTime asked, bool by_tag);
  void retry_asked(const JobId& job) { retries_.try_emplace(job, world_.events.now()); }
  MonoTime last_copy(const JobId& root) { return workflows_[root].last_copy; }
  const job::Job& contents(MachineNumber at, std::uint64_t number) { return jobs_[{at, number}]; }

  Nanos skew{};  // The greatest difference between two clocks.

 private:
  struct Workflow {
    MonoTime confirmed{}, last_stop{}, last_copy{};
    std::map<std::uint64_t, MonoTime> root_stored{}, retry_asked{};  // By run.
    // By add and ID. A part is as old as its parent, unless a retry has made the part.
    std::map<std::pair<JobId, JobId>, MonoTime> created{};
  };
  void job_stored(const job::Job& job);
  void broken(const job::Job& job, const std::string& what);

  Surroundings world_;
  std::map<std::pair<MachineNumber, std::uint64_t>, job::Job> jobs_;
  std::map<JobId, Workflow> workflows_;
  std::map<FactKey, MonoTime> stops_;
  std::map<JobId, MonoTime> retries_;
};

}  // namespace headrace::sim
