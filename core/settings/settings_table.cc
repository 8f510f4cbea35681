#include "core/settings/settings_table.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/store/keys.h"
#include "core/store/meta.h"
#include "core/store/quarantine.h"
#include "core/store/record.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace {
namespace {

constexpr std::uint8_t kRecordVersion = 1;

std::optional<BytesView> view_of(const std::optional<Bytes>& value) {
  return value ? std::optional<BytesView>(*value) : std::nullopt;
}

std::size_t size_of(const std::string& name, const StoredSetting& setting) {
  return name.size() + (setting.value ? setting.value->size() : 0);
}

Bytes encode_row(const StoredSetting& setting) {
  Bytes body;
  wire::Writer out(body);
  out.array(4).u64(setting.stamp.counter).id(setting.stamp.node);
  if (setting.value) {
    out.bin(*setting.value);
  } else {
    out.nil();
  }
  out.array(2 * setting.changes.size());
  for (const auto& change : setting.changes) out.id(change.id).u64(change.counter);
  return body;
}

Result<StoredSetting> decode_row(BytesView row) {
  const auto opened = record::open(row);
  if (!opened) return fail(opened.error());
  if (opened->version != kRecordVersion) {
    return fail(Code::kStore, "record version " + std::to_string(opened->version) + " is unknown");
  }
  wire::Reader in(opened->body);
  if (in.array(32) < 4) in.fail();
  StoredSetting setting;
  setting.stamp.counter = in.u64(limits::kSettingCounter);
  setting.stamp.node = in.id<NodeId>();
  if (!in.try_nil()) setting.value = Bytes(in.bin(limits::kSettingBytes));
  setting.stamp.sum = wire::setting_sum(view_of(setting.value));
  for (auto left = in.array(2 * limits::kSettingChangeIds) / 2; left > 0 && in.ok(); --left) {
    const auto id = in.id<wire::ChangeId>();
    setting.changes.push_back({id, in.u64()});
  }
  if (!in.ok()) return fail(Code::kStore, "its fields are not those of a cluster setting");
  return setting;
}

}  // namespace

Result<void> check_setting_name(std::string_view name) {
  if (name.empty() || name.size() > limits::kSettingNameBytes) {
    return fail(Code::kInvalid, "the name of a setting has " + std::to_string(name.size()) +
                                    " bytes: give 1 to " +
                                    std::to_string(limits::kSettingNameBytes));
  }
  for (auto left = name; !left.empty();) {
    const auto c = take_code_point(left);
    if (c != kBadUtf8 && !is_blank_or_control(c)) continue;
    return fail(Code::kInvalid, "the name of a setting, " + shown(name) +
                                    ", must be UTF-8 without white space and control characters");
  }
  return {};
}

Result<std::size_t> SettingsTable::load(const Snapshot& store) {
  const auto forgotten = meta::settings_forgotten(store);
  if (!forgotten) return fail(forgotten.error());
  top_ = forgotten_ = *forgotten;
  std::size_t unreadable = 0;
  const auto cursor = store.cursor();
  for (cursor->seek(keys::space(keys::Space::kSetting));
       cursor->valid() && keys::in_space(cursor->key(), keys::Space::kSetting); cursor->next()) {
    const auto name = keys::parse_setting(cursor->key());
    auto setting = decode_row(cursor->value());
    if (!name || !setting) {
      const std::string why = setting ? "it has no name" : setting.error().message;
      quarantine(rows_, cursor->key(), cursor->value(), why);
      ++unreadable;
      continue;
    }
    const auto at = settings_.insert_or_assign(std::string(*name), std::move(*setting)).first;
    count(at->first, at->second, true);
    top_ = std::max(top_, at->second.stamp.counter);
  }
  if (auto status = cursor->status(); !status) return fail(status.error());
  return unreadable;
}

const StoredSetting* SettingsTable::find(std::string_view name) const {
  const auto at = settings_.find(name);
  return at == settings_.end() ? nullptr : &at->second;
}

bool SettingsTable::fits(const std::string& name, const StoredSetting* before,
                         const StoredSetting& after, std::size_t shares) const {
  const auto freed = before == nullptr ? 0 : size_of(name, *before);
  const auto taken = size_of(name, after);
  const auto maker = by_maker_.find(after.stamp.node);
  Share share = maker == by_maker_.end() ? Share{} : maker->second;
  if (before != nullptr && before->stamp.node == after.stamp.node) {
    --share.count;
    share.bytes -= freed;
  }
  const auto one = shares * limits::kSettings / limits::kSettingsShare;
  const auto one_bytes = shares * limits::kSettingsBytes / limits::kSettingsShare;
  // What does not grow is always taken: a table that is full can still be changed and emptied.
  const bool grows = before == nullptr || taken > freed;
  return !grows || (settings_.size() + (before == nullptr) <= shares * limits::kSettings &&
                    bytes_ - freed + taken <= shares * limits::kSettingsBytes &&
                    share.count < one && share.bytes + taken <= one_bytes);
}

void SettingsTable::count(const std::string& name, const StoredSetting& setting, bool in) {
  const auto hash = wire::setting_hash({name, setting.stamp});
  const auto bytes = size_of(name, setting);
  auto& share = by_maker_[setting.stamp.node];
  if (in) {
    hash_ += hash;
    bytes_ += bytes;
    removed_ += !setting.value;
    ++share.count;
    share.bytes += bytes;
    return;
  }
  hash_ -= hash;
  bytes_ -= bytes;
  removed_ -= !setting.value;
  share.bytes -= bytes;
  if (--share.count == 0) by_maker_.erase(setting.stamp.node);
}

void SettingsTable::write(const std::string& name, const StoredSetting& setting) {
  record::put(rows_, keys::setting(name), kRecordVersion, encode_row(setting));
}

SettingsTable::Outcome SettingsTable::put(std::string_view name, const wire::SettingStamp& stamp,
                                          const std::optional<BytesView>& value,
                                          std::size_t shares,
                                          const std::optional<wire::ChangeId>& change) {
  const auto at = settings_.find(name);
  const StoredSetting* before = at == settings_.end() ? nullptr : &at->second;
  if (before != nullptr && before->stamp >= stamp) return Outcome::kOld;
  StoredSetting after{stamp, {}, {}};
  if (value) after.value = Bytes(*value);
  std::string key(name);
  if (!fits(key, before, after, shares)) return Outcome::kNoRoom;
  if (before != nullptr) {
    count(key, *before, false);
    after.changes = before->changes;
  }
  if (change) {
    auto& changes = after.changes;
    if (changes.size() >= limits::kSettingChangeIds) changes.erase(changes.begin());
    changes.push_back({*change, stamp.counter});
  }
  count(key, after, true);
  write(key, after);
  settings_.insert_or_assign(std::move(key), std::move(after));
  top_ = std::max(top_, stamp.counter);
  return Outcome::kTaken;
}

bool SettingsTable::forget_removed(std::uint64_t counter) {
  const auto before = settings_.size();
  for (auto at = settings_.begin(); at != settings_.end() && removed_ > 0;) {
    const auto here = at++;
    if (here->second.value || here->second.stamp.counter > counter) continue;
    forgotten_ = std::max(forgotten_, here->second.stamp.counter);
    count(here->first, here->second, false);
    rows_.erase(keys::setting(here->first));
    settings_.erase(here);
  }
  if (settings_.size() == before) return false;
  meta::set_settings_forgotten(rows_, forgotten_);
  return true;
}

std::uint64_t SettingsTable::hash(std::uint64_t floor) const {
  auto hash = hash_;
  if (floor == 0 || removed_ == 0) return hash;
  for (const auto& [name, setting] : settings_) {
    if (!setting.value && setting.stamp.counter <= floor) {
      hash -= wire::setting_hash({name, setting.stamp});
    }
  }
  return hash;
}

WriteBatch SettingsTable::take_rows() {
  auto rows = std::move(rows_);
  rows_ = {};
  return rows;
}

}  // namespace headrace
