// OutcomeLedger: the check kOutcomesErased, that no outcome or fact stays without a reason.
//
// A store keeps the outcomes for its parents that have failed and were not retried. Other outcomes
// may stay for a day, but only if no owner has their parent and they can have come too late.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class OutcomeLedger final {
 public:
  explicit OutcomeLedger(const std::vector<std::unique_ptr<Machine>>& machines)
      : machines_(machines) {}

  void submitted(MachineNumber at, const WriteBatch& batch);
  // The machines that have stored the parent or an outcome, by wait key.
  const std::map<JobId, std::set<MachineNumber>>& places() const { return places_; }

  struct Leftovers {
    std::vector<std::string> faults{};
    std::uint64_t unclaimed = 0;  // The outcomes that may stay for a day.
  };
  // Reads all disks, except those of retired machines. Call it after all jobs have finished.
  Leftovers find_leftovers() const;

 private:
  std::map<JobId, MachineNumber> failed_parents() const;

  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::map<JobId, std::set<MachineNumber>> places_;
  std::map<std::pair<MachineNumber, std::uint64_t>, JobId> wait_keys_;  // By job number.
  // The keys of parents that have moved. The receiver does not store a parent that is a duplicate.
  std::set<JobId> moved_;
};

}  // namespace headrace::sim
