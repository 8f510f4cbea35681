// SchedulePrograms: the programs that declare schedules repeatedly. The class also crashes the
// nodes that fire the schedules, at the beginning or the end of a commit.
//
// Owned by a World, which calls prepare(), and after the faults stop() and finish().
#pragma once

#include "tools/sim/checks/schedule_ledger.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class SchedulePrograms final : public Program {
 public:
  using Crash = std::function<void(MachineNumber at, bool power)>;
  SchedulePrograms(Surroundings world, const Scenario& scenario,
                   const std::vector<std::unique_ptr<Machine>>& machines, Crash crash);

  void prepare();  // Runs until all stores know the schedules.
  void stop();     // Runs until all schedules have caught up and are suspended.
  void finish();   // Runs until the schedules are removed.
  void clock_jumps(MachineNumber at) { ledger_.looks_at_clock(at); }
  std::map<std::string, std::uint64_t> seen() const;

 private:
  using How = call::ChangeSchedule::How;

  void started(MachineNumber at) override { ledger_.started(at); }
  void ended(MachineNumber, bool) override {}
  void submitted(MachineNumber at, const Commit& commit) override;
  void wrote(MachineNumber at, CommitNumber) override { at_boundary(at); }
  bool sends(MachineNumber at, Send& send) override;
  void handle(MachineNumber, const HandleRows&) override {}
  void removed(MachineNumber, const std::string&) override {}
  void begins(const job::HeldJob& job) override { ledger_.begins(job); }
  Bytes outputs(const job::HeldJob&, bool) override { return {}; }

  SchedulePlan plan_schedule(unsigned number);
  void ask(MachineNumber at, How how, const SchedulePlan& plan);
  void ask_until_all_know(How how, SchedulePlan& plan);
  void at_boundary(MachineNumber at);

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const Crash crash_;
  std::vector<SchedulePlan> plans_;
  ScheduleLedger ledger_;
  bool prepared_ = false;
  std::uint64_t boundaries_ = 0;  // Counts the beginnings and ends of the first machine's commits.
  WallTime until_{};
};

}  // namespace headrace::sim
