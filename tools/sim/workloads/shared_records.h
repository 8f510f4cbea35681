// SharedRecords: what programs have changed of the shared records, how it was answered, and what
// must therefore stand on every disk in the end. Tells the Ledger of what does not.
//
// Owned by a World; one thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/turn/actions.h"
#include "core/settings/settings_table.h"
#include "tools/sim/checks/ledger.h"

namespace headrace::sim {

class SharedRecords final {
 public:
  using Number = std::size_t;
  // `value` is unlike all others; empty: the record is removed.
  struct Change {
    enum class Outcome : std::uint8_t { kOpen, kMade, kNotMade };
    std::string name, value;
    MachineNumber at = 0;
    Outcome outcome = Outcome::kOpen;  // also while nobody knows, and if nobody ever will
    wire::SettingStamp stamp;          // of one that was made
  };

  explicit SharedRecords(Ledger& ledger) : ledger_(ledger) {}

  Number ask(Change change);
  const Change& operator[](Number number) const { return changes_.at(number); }
  void answered(Number number, const Result<Answer>& answer);

  // All tables are equal, and none waits to forget what was removed.
  bool agree(const std::vector<SettingsTable>& tables, bool tell);
  // Each record is as the highest acknowledged change made it, or a higher one of unknown outcome.
  void check(const SettingsTable& table);

 private:
  Ledger& ledger_;
  std::vector<Change> changes_;
  std::map<NodeId, std::uint64_t> newest_;  // counters of acknowledged changes, by who made them
};

}  // namespace headrace::sim
