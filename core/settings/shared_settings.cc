#include "core/settings/shared_settings.h"

#include <algorithm>
#include <utility>

#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace {
namespace {

constexpr std::string_view kTrue = "\xc3";
constexpr std::string_view kFalse = "\xc2";
constexpr std::size_t kOthersShares = 2;  // of the limits: see there
constexpr std::size_t kKeptAlone = 1'000;  // removed records of a node that knows no other

std::string store_name(const NodeId& node) { return std::string(kStoreNames) + node.hex(); }

std::optional<BytesView> view(const std::optional<Bytes>& value) {
  return value ? std::optional<BytesView>(*value) : std::nullopt;
}

wire::SettingRecord record_of(std::string_view name, const StoredSetting& setting) {
  return {name, setting.stamp.counter, setting.stamp.node, view(setting.value)};
}

}  // namespace

Result<std::size_t> SharedSettings::open(MonoTime now, const Snapshot& store) {
  auto unreadable = table_.load(store);
  if (!unreadable) return unreadable;
  freshness_.restart(now);
  clock_ = table_.top();
  reach_ = clock_ + limits::kSettingStride;
  for (auto at = table_.all().lower_bound(kStoreNames);
       at != table_.all().end() && at->first.starts_with(kStoreNames); ++at) {
    follow_keeper(at->first);
  }
  const auto* own = table_.find(store_name(self_));
  unregistered_ = own == nullptr || !own->value;
  sync_soon(now, {});
  return unreadable;
}

// Also after somebody has removed it: who keeps records is waited for, unless it is retired.
void SharedSettings::register_self() {
  unregistered_ = false;
  const auto name = store_name(self_);
  const wire::SettingStamp stamp{clock_ + 1, self_, wire::setting_sum(kTrue)};
  if (table_.put(name, stamp, kTrue, kOthersShares) != SettingsTable::Outcome::kTaken) return;
  changed(name, stamp);
  news_.push_back(name);
}

Result<wire::SettingStamp> SharedSettings::change(std::string_view name,
                                                  const std::optional<BytesView>& value,
                                                  const wire::ChangeId& change) {
  if (auto good = check_setting_name(name); !good) return fail(good.error());
  if (value && value->size() > limits::kSettingBytes) {
    return fail(Code::kInvalid, "the value of setting " + std::string(name) + " has " +
                                    std::to_string(value->size()) + " bytes; the limit is " +
                                    std::to_string(limits::kSettingBytes));
  }
  const auto* before = table_.find(name);
  if (const auto* known = before != nullptr ? before->find_change(change) : nullptr)
    return wire::SettingStamp{known->counter, self_, 0};
  if (!value && (before == nullptr || !before->value)) {
    return fail(Code::kNotFound, "there is no setting " + std::string(name));
  }
  if (clock_ >= limits::kSettingCounter) {
    return fail(Code::kFull, "cannot change cluster settings: their version counter has reached its limit");
  }
  const wire::SettingStamp stamp{clock_ + 1, self_, wire::setting_sum(value)};
  if (table_.put(name, stamp, value, 1, change) == SettingsTable::Outcome::kNoRoom) {
    return fail(Code::kFull,
                "the limit on the number or total size of cluster settings is reached with " +
                std::to_string(table_.all().size()) + " entries: remove some; removed entries (" +
                std::to_string(table_.removed()) + ") still count until every node with a store has "
                "seen the removal or has retired");
  }
  changed(name, stamp);
  news_.emplace_back(name);
  return stamp;
}

const StoredSetting* SharedSettings::find(std::string_view name) const {
  const auto* setting = table_.find(name);
  return setting != nullptr && setting->value ? setting : nullptr;
}

std::vector<wire::SettingRecord> SharedSettings::page(std::string_view prefix,
                                                      std::string_view after) const {
  const auto& all = table_.all();
  std::vector<wire::SettingRecord> records;
  std::size_t bytes = 0;
  for (auto at = after < prefix ? all.lower_bound(prefix) : all.upper_bound(after);
       at != all.end() && at->first.starts_with(prefix); ++at) {
    if (!at->second.value || (prefix.empty() && at->first.front() == '$')) continue;
    bytes += at->first.size() + at->second.value->size();
    if (!records.empty() && bytes > limits::kSettingBatchBytes) break;
    records.push_back(record_of(at->first, at->second));
  }
  return records;
}

bool SharedSettings::knows_keepers() const {
  return std::any_of(others_.begin(), others_.end(), [](const auto& other) { return other.second.keeper == Keeper::kKeeps; });
}

bool SharedSettings::has_company() const {
  return std::any_of(others_.begin(), others_.end(), [](const auto& other) { return other.second.live; });
}

// --- What every new version brings about.

void SharedSettings::changed(std::string_view name, const wire::SettingStamp& stamp) {
  clock_ = std::max(clock_, stamp.counter);
  for (auto& [id, other] : others_) other.equal = std::min(other.equal, stamp.counter - 1);
  if (name.starts_with(kStoreNames)) follow_keeper(name);
  if (name.starts_with('$')) own_changed_.emplace(name);
}

void SharedSettings::follow_keeper(std::string_view name) {
  const auto id = NodeId::parse(name.substr(kStoreNames.size()));
  if (!id) return;
  const auto& value = table_.find(name)->value;
  const bool is_map = value && !value->empty() && (value->front() & 0xf0) == 0x80;
  is_map || value == kFalse ? void(retired_[*id] = is_map) : void(retired_.erase(*id));
  if (*id == self_) {
    unregistered_ = !value;
    missed_records_ = missed_records_ || !value;
    return;
  }
  auto& other = others_[*id];
  const auto before = other.keeper;
  other.keeper = !value ? Keeper::kUnknown : is_retired(*id) ? Keeper::kRetired : Keeper::kKeeps;
  if (other.keeper == Keeper::kRetired) expected_.forget(*id);
  if (before != Keeper::kRetired) tell_written_off(*id);
  if (other.keeper != Keeper::kKeeps || before == Keeper::kKeeps) return;
  // What was removed and forgotten without it may have to reach it.
  other.equal = 0;
  floor_ = 0;
}

// `pushed`: by whoever made it, just now as it seems; but it may have waited on its way for long.
bool SharedSettings::accept(const wire::SettingRecord& record, bool pushed) {
  if (record.counter == 0 || record.counter > reach_ || !check_setting_name(record.name)) {
    beyond_ = beyond_ || record.counter > reach_;
    ++refused_;
    return false;
  }
  if (table_.find(record.name) == nullptr) {
    if (!record.value && record.counter <= floor_) return false;
    if (pushed && record.counter <= table_.forgotten()) return false;
  }
  const auto stamp = record.stamp();
  const auto outcome = table_.put(record.name, stamp, record.value, kOthersShares);
  if (outcome == SettingsTable::Outcome::kTaken) {
    changed(record.name, stamp);
    return true;
  }
  clock_ = std::max(clock_, record.counter);  // what was refused must not outrank what is made here
  refused_ += outcome == SettingsTable::Outcome::kNoRoom;
  return false;
}

// Each keeper has been equal with this node after the removal: none holds an older value. One that
// gets such a value from elsewhere later got it from a keeper, too, and there is none.
void SharedSettings::forget_removed() {
  if (table_.removed() == 0) return;
  auto counter = table_.top();
  bool alone = true;
  for (const auto& [id, other] : others_) {
    const bool newcomer = other.live && other.keeper == Keeper::kUnknown;
    if (other.keeper != Keeper::kKeeps && !newcomer) continue;
    counter = std::min(counter, other.equal);
    alone = false;
  }
  // It may yet meet others who have a record of that name.
  if (alone && table_.removed() <= kKeptAlone) return;
  if (table_.forget_removed(counter)) floor_ = std::max(floor_, counter);
}

// --- Out.

void SharedSettings::end_turn(Turn& turn) {
  if (unregistered_) register_self();
  if (table_.has_rows()) {
    turn.batch(Level::kDisk).append(table_.take_rows());
    stored_ = {.synced = turn.commit()};  // after() would mean whichever turn uses it
  }
  if (!news_.empty()) push_news();
  for (auto& [to, message] : std::exchange(mail_, {})) {
    const auto lane = wire::lane_of(message);
    turn.send(to, lane, std::move(message), stored_);
  }
}

void SharedSettings::send_store_record(const NodeId& of, const NodeId& to) {
  const auto name = store_name(of);
  encode(mail_.emplace_back(to, Bytes{}).second, wire::SettingChanges{{record_of(name, *table_.find(name))}});
}

// The node is not sent the record itself. It would keep the record, and bring it back after the
// others have forgotten its removal. A store that is behind may have missed that removal.
void SharedSettings::tell_written_off(const NodeId& node) {
  const auto at = others_.find(node);
  if (!up_to_date() || !is_written_off(node) || at == others_.end() || !at->second.live) return;
  encode(mail_.emplace_back(node, Bytes{}).second,
         wire::SettingDigest{.turn = wire::kLastTurn, .written_off = true});
}

void SharedSettings::push_news() {
  std::sort(news_.begin(), news_.end());
  news_.erase(std::unique(news_.begin(), news_.end()), news_.end());
  std::vector<Bytes> messages;
  wire::SettingChanges changes;
  std::size_t bytes = 0;
  const auto close = [&] {
    if (!changes.records.empty()) encode(messages.emplace_back(), changes);
    changes.records.clear();
    bytes = 0;
  };
  for (const auto& name : news_) {
    const auto* setting = table_.find(name);
    if (setting == nullptr) continue;  // removed, and nobody had it
    const auto size = name.size() + (setting->value ? setting->value->size() : 0) + 32;
    if (bytes + size > limits::kSettingBatchBytes) close();
    changes.records.push_back(record_of(name, *setting));
    bytes += size;
  }
  close();
  for (const auto& [id, other] : others_) {
    if (!other.live || other.keeper != Keeper::kKeeps) continue;
    for (const auto& message : messages) mail_.emplace_back(id, message);
  }
  news_.clear();
}

void SharedSettings::metrics(MetricList& out) const {
  out.gauge("headrace_settings", table_.all().size() - table_.removed(),
            "Cluster settings, including the records of queues, schedules and stores.");
  out.gauge("headrace_settings_removed", table_.removed(),
            "Removed cluster settings that are still remembered.");
  out.counter("headrace_settings_refused_total", refused_,
              "Settings from other nodes that were invalid or beyond a limit.");
  out.gauge("headrace_settings_up_to_date", up_to_date() ? 1 : 0,
            "1 if this node has caught up on the cluster settings, otherwise 0.");
}

}  // namespace headrace
