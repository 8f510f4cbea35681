// StallRule: checks that an owner reports each topic that has had due jobs, no success and no
// excuse for too long. The jobs come from the disks, and the outcomes from the handlers. Only the
// options and halts of queues come from the node.
//
// Samples cannot tell whose slot a job needs, and a node cannot foresee a first failure. So a run
// excuses the topics that its worker consumes, and the topics of its queue if that queue has a limit.
// No run excuses a job that keeps being handed back. exemptions.h lists the excuses.
//
// Owned by StallFaults. One thread. The arguments must outlive this object.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/call/progress_report.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class StallRule final {
 public:
  StallRule(Surroundings world, const std::vector<std::unique_ptr<Machine>>& machines)
      : world_(world), machines_(machines) {}

  // Call one of these two for each machine, every few seconds.
  void check(const Machine& owner, const call::ProgressReport& report);
  void forget(const Machine& owner) { owners_.erase(owner.plan().number); }

 private:
  using Excuse = std::optional<Exemption>;
  using Activities = std::vector<Ledger::Activity>;
  struct Wait {
    MonoTime since{}, unexcused_since{};
    Excuse last_excuse{};
  };
  struct Failing {               // A job whose attempts fail while its topic has no success.
    std::uint32_t attempts = 0;  // At the first check.
    Nanos waited{};              // Since its first failure, while no job of its topic ran.
    MonoTime idle_at = kNever;   // The last check, if that time counted.
    bool is_overdue = false;
  };
  struct Owner {
    Incarnation life = 0;
    std::map<std::string, std::uint64_t> useful_runs;  // At the last check.
    std::map<std::string, Wait> waits;                 // By topic.
    std::size_t activities = 0;                        // Their number at the last check.
    std::map<std::uint64_t, Failing> failing{};        // By the job's number.
    std::set<std::uint64_t> succeeded{};
  };

  // The topics with due jobs, each with its excuse if it has one.
  std::map<std::string, Excuse> due_topics(const Machine& owner, const Activities& runs);
  void check_failures(const Machine& owner, const call::ProgressReport& report, Owner& before,
                      Owner& state);
  Activities runs_since(const Machine& owner, std::size_t first) const;
  bool holds_up(const Machine& owner, const Ledger::Activity& run, const std::string& topic) const;

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::map<MachineNumber, Owner> owners_;
};

}  // namespace headrace::sim
