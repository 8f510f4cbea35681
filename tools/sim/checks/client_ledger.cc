#include "tools/sim/checks/client_ledger.h"

#include <algorithm>
#include <string>

namespace headrace::sim {
namespace {

std::string client_job(Tag tag) { return "job " + std::to_string(tag) + " of a client"; }

}  // namespace

void ClientLedger::remember(Tag tag, const JobId& id, bool acknowledged) {
  if (!adds_.emplace(id, Add{tag, acknowledged}).second)
    ledger_.broken(Check::kClientOnce, client_job(tag) + " has the ID of another add");
}

void ClientLedger::acknowledged(unsigned client, Tag tag, const JobId& id) {
  remember(tag, id, true);
  std::vector<const Machine*> owners;
  for (const auto& machine : machines_) {
    if (machine->shadow().synced().find(id) != nullptr) owners.push_back(machine.get());
  }
  if (owners.empty())
    ledger_.broken(Check::kClientKept, client_job(tag) + " is acknowledged and on no disk");
  if (owners.size() != 1) return;
  const Machine& owner = *owners.front();
  check_order(client, owner.plan().number, tag, owner.shadow().synced().numbers.at(id));
}

// An owner numbers its jobs in the order in which it stores them, and runs a key's jobs by number.
void ClientLedger::check_order(unsigned client, MachineNumber owner, Tag tag,
                               std::uint64_t number) {
  auto& earlier = numbers_[{client, owner}];
  for (const auto& [other_tag, other_number] : earlier) {
    ++pairs_compared_;
    if ((other_tag < tag) == (other_number < number)) continue;
    ledger_.broken(Check::kClientOrder, client_job(std::max(tag, other_tag)) +
                                            " is stored before the earlier job " +
                                            std::to_string(std::min(tag, other_tag)));
  }
  earlier.emplace(tag, number);
}

void ClientLedger::finish() {
  std::map<JobId, unsigned> copies;
  for (const auto& machine : machines_) {
    for (const auto& [number, row] : machine->shadow().written().jobs) {
      if (!row.moved) ++copies[row.id];
    }
  }
  for (const auto& [id, add] : adds_) {
    if (copies[id] > 1 && !ledger_.job(add.tag).may_be_doubled) {
      ledger_.broken(Check::kClientOnce,
                     client_job(add.tag) + " is stored " + std::to_string(copies[id]) + " times");
    } else if (copies[id] == 0 && add.acknowledged) {
      ledger_.broken(Check::kClientKept, client_job(add.tag) + " was acknowledged and is gone");
    }
  }
}

}  // namespace headrace::sim
