// StallFaults: stalls work on purpose, and checks that the nodes report exactly these stalls.
//
// In a scenario with `standstills`, each kind of Standstill lasts for one period, in random order.
// A fault must be reported as a stall of its part, and the stall must end soon after the fault.
// A wait that a user has asked for must never be reported. In the other scenarios, a node may
// report a stall only if the scenario has faults. In every scenario, StallRule finds missed stalls.
//
// Owned by a World. One thread. The arguments must outlive this object.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/peer/stalls.h"
#include "tools/sim/checks/stall_rule.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class StallFaults final {
 public:
  StallFaults(Surroundings world, const Scenario& scenario,
              const std::vector<std::unique_ptr<Machine>>& machines)
      : world_(world), scenario_(scenario), machines_(machines) {}

  void plan();
  // The causes of all stalls that any node has reported in this run.
  const std::set<call::WaitingWork::Cause>& seen() const { return seen_; }

 private:
  void set_queue(const ParamSet& options);
  void set(Standstill kind, bool on);
  void end(Standstill kind);
  void look();
  std::size_t unsuccessful_runs(const Ledger::Tracked& named) const;
  bool follows_failures(const Machine& owner, const call::WaitingWork& work);

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  StallRule rule_{world_, machines_};
  Standstill current_ = Standstill::kNone;  // It stays for a while after the fault has ended.
  std::set<progress::Part> reported_;       // The parts that have stalled during `current_`.
  std::set<call::WaitingWork::Cause> seen_;
  std::uint64_t previous_look_ = 0;  // A moment of the ledger.
  // By owner and topic, the failing jobs that a stall has named, and when it last named each.
  std::map<std::pair<MachineNumber, std::string>, std::map<Tag, MonoTime>> blamed_;
};

}  // namespace headrace::sim
