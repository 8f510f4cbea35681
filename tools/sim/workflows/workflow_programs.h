// WorkflowPrograms: the programs that add workflows, and the handlers of the workflows' jobs.
//
// Owned by a World, which calls plan(), and after the faults settle() and finish().
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "tools/sim/scenario.h"
#include "tools/sim/workflows/filter_stops.h"
#include "tools/sim/workflows/outcome_ledger.h"
#include "tools/sim/workflows/workflow_operator.h"

namespace headrace::sim {

class WorkflowPrograms final : public Program {
 public:
  WorkflowPrograms(const Surroundings& world, const Scenario& scenario,
                   const std::vector<std::unique_ptr<Machine>>& machines);

  void plan();
  // Runs until all workflows have finished. Returns false if one of them never will.
  bool settle();
  // Makes the final checks. It may move all clocks forward by a day, so call it last.
  void finish();
  const Counts& seen() const { return seen_; }

 private:
  struct Submission {
    enum class State : std::uint8_t { kDue, kAsked, kAdded, kAbandoned };
    Tag root = 0;
    MachineNumber adder = 0;
    State state = State::kDue;
    Incarnation asked_in = 0;  // The adder's incarnation at the last add, or 0 before the first.
    unsigned retry_steps = 0;  // How often the operator will still work on a retry.
    bool at_rest = false;
  };

  void submitted(MachineNumber at, const Commit& commit) override;
  bool sends(MachineNumber at, Send& send) override;
  void prepare_run(MachineNumber at, const job::HeldJob& held,
                   const std::function<void()>& run) override;
  void adjust_end(const job::HeldJob& held, JobEnd& end) override;
  Bytes outputs(const job::HeldJob& held, bool succeeds) override;

  MachineNumber choose_adder();
  void plan_operation(const Submission& workflow, MonoTime added);
  void attend(Submission& workflow);
  void add(Submission& workflow);
  void on_parts(const job::HeldJob& held, const Result<Answer>& answer);
  void check_outcomes_expire();

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Counts seen_;
  WorkflowPlans plans_{world_};
  WorkflowLedger ledger_{world_, plans_, seen_};
  OutcomeLedger outcomes_{machines_};
  WorkflowOperator operator_{world_, machines_, plans_, ledger_, seen_};
  FilterStops filter_stops_{world_, machines_, plans_, ledger_, seen_};
  std::deque<Submission> workflows_;
  std::map<Tag, JobId> first_copies_;         // The first copy of each job that has run.
  std::map<wire::Token, Error> read_errors_;  // Of the runs that could not read their parts.
  std::uint64_t last_run_ = 0;
};

}  // namespace headrace::sim
