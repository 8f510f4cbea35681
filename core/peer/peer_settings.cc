// Shared records within a node: calls about them, and what they tell the others.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/peer/peer.h"
#include "core/settings/shared_settings.h"
#include "core/value/value_codec.h"

namespace headrace {
namespace {

Result<Setting> to_setting(const wire::SettingRecord& record) {
  auto value = decode_value(record.value.value_or(BytesView{}));
  if (!value) return fail(value.error());
  return Setting{std::string(record.name), std::move(*value), record.counter, record.node};
}

// Membership forgets a node at a restart. The records may still have its name.
std::string last_name_of(const SharedSettings& settings, const NodeId& node) {
  const auto* owner = settings.find("$owner." + node.hex());
  if (owner == nullptr) return {};
  return decode_params(*owner->value).value_or(ParamSet{}).get<std::string>("name").value_or("");
}

}  // namespace

Result<void> Peer::open_settings(const Now& now, const Snapshot& store) {
  settings_ = std::make_unique<SharedSettings>(config_.id, random_, [this](const NodeId& node) {
    const auto* member = membership_.find(node);
    const auto name = member != nullptr ? member->about().name : last_name_of(*settings_, node);
    return name.empty() ? node.hex() : name + " [" + node.hex() + "]";
  });
  settings_->set_discovery({.begun = false});
  const auto unreadable = settings_->open(now.mono, store);
  if (!unreadable) return fail(unreadable.error());
  if (*unreadable > 0) {
    turn_.note(std::to_string(*unreadable) +
         " cluster settings could not be read and were moved to quarantine; other nodes still have them");
  }
  return {};
}

// A member may be new, back, or gone.
void Peer::tell_settings(const Now& now, const NodeId& member) {
  if (!settings_) return;
  const auto* known = membership_.find(member);
  const bool live = known != nullptr && known->live() && known->about().has_store;
  settings_->set_live(now.mono, member, live);
}

void Peer::make_changes(const Now& now) {
  if (!settings_->up_to_date())
    settings_->set_discovery({gate_.is_open(), membership_.ready(), membership_.silent_seeds()});
  settings_->review(now.mono);
  for (auto& text : settings_->take_notes()) {
    if (!generation_.is_superseded()) turn_.note(std::move(text));  // it waits for no other store
  }
  if (!changes_.empty() && settings_->may_change(now.mono, membership_.ready())) {
    for (const auto& [ticket, change] : std::exchange(changes_, {})) {
      if (desk_.find(ticket) == nullptr) continue;  // it was told that this did not happen in time
      std::visit([this, of = ticket](const auto& which) { make_change(of, which); }, change);
    }
  }
}

// --- Calls.

void Peer::serve(const Now& now, Ticket ticket, call::ChangeSetting& call) {
  if (auto good = check_setting_name(call.name); !good) return close_call(ticket, fail(good.error()));
  if (call.value) {
    if (auto good = decode_value(*call.value); !good) return close_call(ticket, fail(good.error()));
  }
  if (call.change.is_zero()) call.change = random_id<wire::ChangeId>(random_);
  if (!settings_) return forward(now, ticket, std::move(call));
  changes_.emplace_back(ticket, std::move(call));  // made at the end of this turn, or when it may be
}

void Peer::make_change(Ticket ticket, const call::ChangeSetting& call) {
  if (call.value && !room_) {
    return close_call(ticket, fail(Code::kFull, "the disk of node " + config_.name +
                                                    " is full: free some space and try again"));
  }
  std::optional<BytesView> value;
  if (call.value) value = *call.value;
  const auto made = settings_->change(call.name, value, call.change);
  const auto after = settings_->stored(turn_);
  if (!made) return close_call(ticket, fail(made.error()), after);
  close_call(ticket, SettingChanged{made->counter, made->node}, after);
}

void Peer::serve(const Now& now, Ticket ticket, call::ReadSettings& call) {
  if (!settings_) return forward(now, ticket, std::move(call));
  const auto after = settings_->stored(turn_);
  std::vector<wire::SettingRecord> records;
  if (call.prefix) {
    records = settings_->page(call.name, call.after);
  } else if (const auto* setting = settings_->find(call.name)) {
    records.push_back({call.name, setting->stamp.counter, setting->stamp.node, BytesView(*setting->value)});
  } else {
    return close_call(ticket, fail(Code::kNotFound, "there is no setting " + call.name), after);
  }
  std::vector<Setting> settings;
  for (const auto& record : records) {
    auto setting = to_setting(record);
    if (!setting) return close_call(ticket, fail(setting.error()), after);
    settings.push_back(std::move(*setting));
  }
  close_call(ticket, std::move(settings), after);
}

}  // namespace headrace
