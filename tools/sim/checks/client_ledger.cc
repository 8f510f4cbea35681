#include "tools/sim/checks/client_ledger.h"

#include <algorithm>
#include <string>

namespace headrace::sim {
namespace {

std::string client_job(Tag tag) { return "job " + std::to_string(tag) + " of a client"; }

}  // namespace

void ClientLedger::remember(Tag tag, const JobId& id) {
  if (!tag_of_id_.emplace(id, tag).second)
    ledger_.broken(Check::kClientOnce, client_job(tag) + " has the ID of another add");
}

void ClientLedger::acknowledged(unsigned client, Tag tag, const JobId& id) {
  remember(tag, id);
  const auto& shadows = ledger_.shadows();
  std::vector<MachineNumber> owners;
  for (MachineNumber machine = 0; machine < shadows.size(); ++machine) {
    if (shadows[machine]->synced().find(id) != nullptr) owners.push_back(machine);
  }
  if (owners.empty())
    ledger_.broken(Check::kClientKept, client_job(tag) + " is acknowledged and on no disk");
  if (owners.size() != 1) return;
  check_order(client, owners.front(), tag, shadows[owners.front()]->synced().numbers.at(id));
}

// An owner numbers its jobs in the order in which it stores them, and runs a key's jobs by number.
void ClientLedger::check_order(unsigned client, MachineNumber owner, Tag tag,
                               std::uint64_t number) {
  ledger_.job(tag).met_full_disk = ledger_.was_full_since_add(owner, tag);
  auto& earlier = numbers_[{client, owner}];
  const std::string& key = ledger_.job(tag).plan.key;
  for (const auto& [other_tag, other_number] : earlier) {
    ++pairs_compared_;
    ledger_.evaluated({Check::kClientOrder});
    if ((other_tag < tag) == (other_number < number)) continue;
    const bool same_key = !key.empty() && key == ledger_.job(other_tag).plan.key;
    const bool may_be_refused = ledger_.job(std::min(tag, other_tag)).met_full_disk;
    if (ledger_.excuses(Exemption::kLostRefusal, may_be_refused && !same_key)) continue;
    ledger_.broken(Check::kClientOrder, client_job(std::max(tag, other_tag)) +
                                            " is stored before the earlier job " +
                                            std::to_string(std::min(tag, other_tag)));
  }
  if (!earlier.empty()) ledger_.job(tag).adder = ledger_.job(earlier.begin()->first).adder;
  earlier.emplace(tag, number);
}

// The tag finds a copy under another ID too. Only the ID is left of a purged job.
std::map<Tag, ClientLedger::Rows> ClientLedger::count_rows() const {
  std::map<Tag, Rows> counted;
  for (MachineNumber machine = 0; machine < ledger_.shadows().size(); ++machine) {
    const Shadow::Image& disk = ledger_.shadows()[machine]->written();
    for (const auto& [number, row] : disk.jobs) {
      const auto by_number = disk.tags.find(number);
      const auto by_id = tag_of_id_.find(row.id);
      if (by_number == disk.tags.end() && by_id == tag_of_id_.end()) continue;
      Rows& rows = counted[by_number != disk.tags.end() ? by_number->second : by_id->second];
      ++rows.all;
      if (row.moved) continue;
      ++rows.copies;
      if (is_terminal(row.state) || !ledger_.has_retired(machine)) ++rows.kept;
    }
  }
  return counted;
}

void ClientLedger::finish() {
  auto counted = count_rows();
  for (const Tag tag : tags_) {
    const Ledger::Tracked& tracked = ledger_.job(tag);
    const Rows& rows = counted[tag];
    if (tracked.call == Ledger::AddState::kAdded)
      ledger_.evaluated({Check::kClientKept, Check::kClientOnce});
    if (rows.copies > 1 && !ledger_.excuses_copies(tracked)) {
      ledger_.broken(Check::kClientOnce,
                     client_job(tag) + " is stored " + std::to_string(rows.copies) + " times");
    }
    if (tracked.call == Ledger::AddState::kAdded && rows.kept == 0)
      ledger_.broken(Check::kClientKept, client_job(tag) + " was acknowledged and is gone");
    if (tracked.call == Ledger::AddState::kRefused && (rows.all > 0 || tracked.runs > 0))
      ledger_.broken(Check::kAnswers, client_job(tag) + " was refused, but is stored or has run");
  }
}

}  // namespace headrace::sim
