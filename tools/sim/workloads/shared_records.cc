#include "tools/sim/workloads/shared_records.h"

#include <algorithm>

namespace headrace::sim {

namespace {

std::string version_in(const SettingsTable& table, const std::string& name) {
  const auto* setting = table.find(name);
  if (setting == nullptr) return "none";
  return (setting->value ? "" : "removed at ") + std::to_string(setting->stamp.counter);
}

// The first record that stands differently in the two.
std::string difference(const SettingsTable& one, const SettingsTable& other) {
  for (const auto* table : {&one, &other}) {
    for (const auto& [name, setting] : table->all()) {
      const auto here = version_in(one, name), there = version_in(other, name);
      if (here != there) return name + " is " + here + " and " + there;
    }
  }
  return "one version has two values";
}

}  // namespace

SharedRecords::Number SharedRecords::ask(Change change) {
  changes_.push_back(std::move(change));
  return changes_.size() - 1;
}

void SharedRecords::answered(Number number, const Result<Answer>& answer) {
  Change& change = changes_.at(number);
  if (!answer) {
    if (answer.error().code != Code::kOutcomeUnknown) change.outcome = Change::Outcome::kNotMade;
    return;
  }
  const auto& changed = std::get<SettingChanged>(*answer);
  change.outcome = Change::Outcome::kMade;
  change.stamp.counter = changed.version;
  change.stamp.node = changed.node;
  // Answers of one node may overtake each other on their way elsewhere, not at the node itself.
  const auto same = std::count_if(changes_.begin(), changes_.end(), [&](const Change& other) {
    return other.outcome == Change::Outcome::kMade && other.stamp == change.stamp;
  });
  if (same > 1) {
    ledger_.broken(Check::kChangesKept, "a version is given to two changes of " + change.name);
  }
  auto& newest = newest_[changed.node];
  if (changed.version < newest && ledger_.machine_of(changed.node) == change.at) {
    ledger_.broken(Check::kChangesKept, "an older change of machine " + std::to_string(change.at) +
                                            " outranks a newer one of " + change.name);
  }
  newest = std::max(newest, changed.version);
}

bool SharedRecords::agree(const std::vector<SettingsTable>& tables, bool tell) {
  bool agree = true;
  for (const auto& table : tables) {
    if (tell) ledger_.evaluated({Check::kRecordsAgree});
    const bool equal = table.hash(0) == tables.front().hash(0);
    if (equal && table.removed() == 0) continue;
    agree = false;
    if (!tell) break;
    ledger_.broken(Check::kRecordsAgree,
                   equal ? std::to_string(table.removed()) + " removed records are never forgotten"
                         : "two stores differ in the end: " + difference(tables.front(), table));
  }
  return agree;
}

void SharedRecords::check(const SettingsTable& table) {
  std::map<std::string, const Change*> highest;
  for (const auto& change : changes_) {
    if (change.outcome != Change::Outcome::kMade) continue;
    const auto& at = highest.try_emplace(change.name, &change).first;
    if (at->second->stamp < change.stamp) at->second = &change;
  }
  for (const auto& [name, change] : highest) {
    ledger_.evaluated({Check::kChangesKept});
    const auto* stored = table.find(name);
    const std::string value = stored != nullptr && stored->value ? *stored->value : "";
    if (value == change->value) continue;
    const bool excused = std::any_of(changes_.begin(), changes_.end(), [&](const Change& other) {
      return other.name == name && other.value == value &&
             other.outcome == Change::Outcome::kOpen;
    });
    const bool higher = stored == nullptr || stored->stamp > change->stamp;
    if (excused && higher) continue;
    ledger_.broken(Check::kChangesKept, name + " is '" + value + "' and not '" + change->value +
                                            "', which was acknowledged with the highest version");
  }
}

}  // namespace headrace::sim
