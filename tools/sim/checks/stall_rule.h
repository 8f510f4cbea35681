// StallRule: checks that an owner reports each topic that has had due jobs, no success and no
// excuse for too long. The jobs come from the disks, and the outcomes from the handlers. Only the
// options and halts of queues come from the node.
//
// Samples cannot tell whose slot a job needs, and a node cannot foresee a first failure. So any run
// excuses all queued jobs. No run excuses a job that keeps being handed back. The check counts an
// excuse whenever the check would have failed without that excuse.
//
// Owned by StallFaults. One thread. The arguments must outlive this object.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/call/progress_report.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class StallRule final {
 public:
  explicit StallRule(Surroundings world) : world_(world) {}

  // Call one of these two for each machine, every few seconds.
  void check(const Machine& owner, const call::ProgressReport& report);
  void forget(const Machine& owner) { owners_.erase(owner.plan().number); }
  const std::map<std::string, std::uint64_t>& excuses() const { return excuses_; }

 private:
  struct Wait {
    MonoTime since{}, unexcused_since{};
    std::string_view last_excuse{};
  };
  struct Owner {
    Incarnation life = 0;
    std::map<std::string, std::uint64_t> useful_runs;  // At the last check.
    std::map<std::string, Wait> waits;                 // By topic.
    std::uint64_t starts = 0;                          // Dispatches and runs, at the last check.
  };

  // The topics with due jobs, each with its excuse or with an empty string.
  std::map<std::string, std::string_view> due_topics(const Machine& owner, bool has_run);

  Surroundings world_;
  std::map<MachineNumber, Owner> owners_;
  std::map<std::string, std::uint64_t> excuses_;
};

}  // namespace headrace::sim
