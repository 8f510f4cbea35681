// ClientLedger: the checks of the adds that clients make. It compares what each client was told
// with the rows on the machines' disks, and asks neither a client nor a node.
//
// - kClientKept: an acknowledged job is synced when the client hears of it, and is still stored at
//   the end of the run. A machine that has retired counts only for the jobs that ended there.
// - kClientOnce: no two adds get the same ID, and at the end all owners together have at most one
//   job for each add, under whichever ID and whatever the answer was. See exemptions.h.
// - kClientOrder: an owner stores the acknowledged adds of one client in the order of the calls.
//   There is no order between two owners. A job that has already moved on to a second owner when
//   the client hears of it is left out. Only a refused add may follow a later add of another key.
// - kAnswers: an add that the Ledger has as refused has no row and no run.
//
// The Ledger tracks these jobs too. Its kOrder compares the runs of the same jobs as kClientOrder,
// because ClientLedger gives those jobs a common adder. Owned by ClientPrograms.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "tools/sim/checks/ledger.h"

namespace headrace::sim {

class ClientLedger final {
 public:
  explicit ClientLedger(Ledger& ledger) : ledger_(ledger) {}

  // The tags of a client's jobs must ascend in the order of its calls.
  void asked(Tag tag) { tags_.push_back(tag); }
  void acknowledged(unsigned client, Tag tag, const JobId& id);
  void outcome_unknown(Tag tag, const JobId& id) { remember(tag, id); }
  void finish();

  // The number of pairs of jobs whose order was checked.
  std::uint64_t pairs_compared() const { return pairs_compared_; }

 private:
  struct Rows {
    unsigned all = 0;
    unsigned copies = 0;  // The rows that have not moved to another owner.
    unsigned kept = 0;    // The copies that are not stranded at a retired machine.
  };

  void remember(Tag tag, const JobId& id);
  std::map<Tag, Rows> count_rows() const;
  void check_order(unsigned client, MachineNumber owner, Tag tag, std::uint64_t number);

  Ledger& ledger_;
  std::vector<Tag> tags_;
  std::map<JobId, Tag> tag_of_id_;
  // For each client and owner, the number that the owner has given to each job.
  std::map<std::pair<unsigned, MachineNumber>, std::map<Tag, std::uint64_t>> numbers_;
  std::uint64_t pairs_compared_ = 0;
};

}  // namespace headrace::sim
