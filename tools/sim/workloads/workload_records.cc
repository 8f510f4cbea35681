// What the programs of a simulated world do with shared records.
#include "core/value/value_codec.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

constexpr unsigned kNames = 12;
constexpr std::chrono::minutes kRecordTime{15};  // for removals to be forgotten everywhere

}  // namespace

void World::plan_changes() {
  const auto last = scenario_.through_owner ? scenario_.nodes - 1 : scenario_.owners - 1;
  for (unsigned i = 0; i < scenario_.changes; ++i) {
    SharedRecords::Change change;
    change.name = "record-" + std::to_string(random_.below(kNames));
    if (random_.chance(0.7)) change.value = encode(Value("v" + std::to_string(i))).value();
    change.at = some(0, last);
    events_.at(moment(), [this, change = std::move(change)] { make_change(change); });
  }
}

void World::make_change(const SharedRecords::Change& change) {
  Machine& at = machine(change.at);
  if (!at.up() || at.paused()) return;
  const auto number = records_.ask(change);
  const Nanos patience = Millis{random_.between(500, 20'000)};
  at.change(change.name, change.value, patience, [this, number](const Result<Answer>& answer) {
    records_.answered(number, answer);
  });
}

bool World::records_agree(bool tell) {
  std::vector<SettingsTable> tables;
  for (const auto& one : machines_) {
    if (one->plan().has_store) tables.push_back(stored_records(*one));
  }
  return records_.agree(tables, tell);
}

void World::settle_records() {
  if (scenario_.changes == 0) return;
  const auto latest = events_.now() + kRecordTime;
  while (!records_agree(false) && events_.now() < latest) {
    events_.run_until(events_.now() + std::chrono::seconds{1});
  }
  records_agree(true);
  for (const auto& one : machines_) {
    if (one->plan().has_store) records_.check(stored_records(*one));
  }
}

}  // namespace headrace::sim
