// ClientLedger: the checks of the adds that clients make. It compares what each client was told
// with the rows on the machines' disks, and asks neither a client nor a node.
//
// - kClientKept: an acknowledged job is synced when the client hears of it, and is still stored at
//   the end of the run.
// - kClientOnce: no two adds get the same ID, and at the end all owners together have at most one
//   job for each add. This also holds for an add whose outcome is unknown. If a set is dissolved, an
//   add that the client has repeated may be stored twice, as docs/guarantees.md says.
// - kClientOrder: an owner stores the acknowledged adds of one client in the order of the calls.
//   There is no order between two owners. A job that has already moved on to a second owner when
//   the client hears of it is left out.
//
// The Ledger tracks these jobs too, so all of its checks apply. Owned by ClientPrograms.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class ClientLedger final {
 public:
  ClientLedger(Ledger& ledger, const std::vector<std::unique_ptr<Machine>>& machines)
      : ledger_(ledger), machines_(machines) {}

  // The tags of a client's jobs must ascend in the order of its calls.
  void acknowledged(unsigned client, Tag tag, const JobId& id);
  void outcome_unknown(Tag tag, const JobId& id) { remember(tag, id, false); }
  void finish();

  // The number of pairs of jobs whose order was checked.
  std::uint64_t pairs_compared() const { return pairs_compared_; }

 private:
  struct Add {
    Tag tag = 0;
    bool acknowledged = false;
  };

  void remember(Tag tag, const JobId& id, bool acknowledged);
  void check_order(unsigned client, MachineNumber owner, Tag tag, std::uint64_t number);

  Ledger& ledger_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::map<JobId, Add> adds_;
  // For each client and owner, the number that the owner has given to each job.
  std::map<std::pair<unsigned, MachineNumber>, std::map<Tag, std::uint64_t>> numbers_;
  std::uint64_t pairs_compared_ = 0;
};

}  // namespace headrace::sim
