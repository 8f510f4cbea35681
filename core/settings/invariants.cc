// The invariants of the shared records.
#include "core/base/invariant.h"
#include "core/settings/shared_settings.h"
#include "headrace/limits/settings.h"

namespace headrace {

// The hash is not computed again, because that would double the cost of all invariants of a node.
void SettingsTable::invariants() const {
  std::size_t bytes = 0, removed = 0;
  for (const auto& [name, setting] : settings_) {
    HEADRACE_INVARIANT(setting.stamp.counter <= top_, "No record is newer than the top counter.");
    HEADRACE_INVARIANT(setting.changes.size() <= limits::kSettingChangeIds,
                       "A record remembers a limited number of changes.");
    bytes += name.size() + (setting.value ? setting.value->size() : 0);
    if (!setting.value) ++removed;
  }
  HEADRACE_INVARIANT(bytes_ == bytes && removed_ == removed,
                     "The table counts its bytes and its removed records.");
  Share all;
  for (const auto& [maker, share] : by_maker_) {
    all.count += share.count;
    all.bytes += share.bytes;
  }
  HEADRACE_INVARIANT(all.count == settings_.size() && all.bytes == bytes,
                     "Each record counts for the share of one node.");
  HEADRACE_INVARIANT(forgotten_ <= top_, "Only versions that the table has held are forgotten.");
}

void SharedSettings::invariants() const {
  table_.invariants();
  HEADRACE_INVARIANT(clock_ >= table_.top(), "The next change gets a version above all records.");
  HEADRACE_INVARIANT(floor_ <= table_.top(), "The floor of removals is not above the top counter.");
  for (const auto& [id, other] : others_) {
    HEADRACE_INVARIANT((other.keeper == Keeper::kRetired) == is_retired(id),
                       "A store is listed as retired exactly if its record says so.");
    HEADRACE_INVARIANT(other.equal <= table_.top(),
                       "Another store is known to be equal only up to this table's top counter.");
  }
  HEADRACE_INVARIANT(!pull_ || pull_->number == last_pull_, "Only the newest pull is under way.");
}

}  // namespace headrace
