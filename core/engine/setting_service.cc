#include "core/engine/setting_service.h"

#include "core/base/utf8.h"
#include "core/value/value_codec.h"

namespace headrace {
namespace {

Result<Setting> to_setting(const wire::SettingRecord& record) {
  auto value = decode_value(record.value.value_or(BytesView{}));
  if (!value) return fail(value.error());
  return Setting{std::string(record.name), std::move(*value), record.counter, record.node};
}

// Any other name or value would be stored without writing a node off.
Result<void> check_store_record(const call::ChangeSetting& call, const StoreParts& store) {
  if (!call.name.starts_with(kStoreNames) || !call.value) return {};
  const auto refuse = [&](const std::string& why) {
    return fail(Code::kInvalid, "cannot set " + shown(call.name) + ": " + why +
                                    "; to write a node off, run `headrace host forget NAME`");
  };
  const auto digits = call.name.substr(kStoreNames.size());
  const auto id = NodeId::parse(digits);
  if (!id || id->hex() != digits) {
    return refuse("the name must end with a node's ID, as 32 lower-case hex digits");
  }
  const auto* member = store.node.membership.find(*id);
  if (store.settings.table().find(call.name) == nullptr && !store.replaced_stores.contains(*id) &&
      (member == nullptr || !member->about().has_store)) {
    return refuse("no store has this ID");
  }
  const auto value = decode_value(*call.value).value_or(Value{});
  if (value == Value(true)) return {};
  if (value == Value(false))
    return store.node.refused.check_is_not_running(store.node.turn.mono, *id, "forget the store");
  return refuse("the value must be a boolean, which is written :=false on the command line");
}

// The caller takes an empty page for the end of the list.
std::vector<wire::SettingRecord> visible_page(const SharedSettings& settings,
                                              const call::ReadSettings& call,
                                              const IdentityPtr& identity) {
  auto page = settings.page(call.name, call.after);
  while (is_worker(identity) && !page.empty()) {
    const std::string last(page.back().name);
    std::erase_if(page, [&](const auto& one) { return !may_use_setting(*identity, one.name); });
    if (!page.empty()) break;
    page = settings.page(call.name, last);
  }
  return page;
}

}  // namespace

Result<void> SettingService::open(const Snapshot& store) {
  settings_.set_discovery({.begun = false});
  const auto unreadable = settings_.open(turn_.mono, store);
  if (!unreadable) return fail(unreadable.error());
  if (*unreadable > 0) {
    turn_.note(LogCode::warning("settings.record_unreadable"),
               std::to_string(*unreadable) +
                   " cluster settings could not be read and were moved to quarantine; other nodes "
                   "still have them");
  }
  const auto tell_membership = [this] {
    std::set<NodeId> stores;
    for (const auto& [id, by_itself] : settings_.retired()) stores.insert(id);
    node_.membership.set_retired(std::move(stores));
  };
  parts_.records.subscribe([](std::string_view name) { return name.starts_with(kStoreNames); },
                           tell_membership);
  tell_membership();
  return {};
}

void SettingService::follow_member(const NodeId& member) {
  const auto* known = node_.membership.find(member);
  const bool live = known != nullptr && known->live() && known->about().has_store;
  settings_.set_live(turn_.mono, member, live);
}

void SettingService::review(bool can_send) {
  if (!settings_.up_to_date()) {
    // A set's node joins through its host, and must not wait for the advert of a dead host.
    const bool members_known = node_.membership.ready() || node_.config.is_replica_set;
    settings_.set_discovery({can_send, members_known, node_.membership.silent_seeds(),
                             node_.refused.as_cause(turn_.mono)});
  }
  settings_.review(turn_.mono);
  if (settings_.freshness().written_off() != node_.owners.role(node_.config.id).is_written_off)
    node_.renew_advert();
  // The silent seeds may be the stores that have retired.
  if (!node_.membership.ready() && settings_.up_to_date() && !settings_.retired().empty() &&
      (!settings_.knows_keepers() || node_.membership.has_view()))
    node_.membership.stop_waiting_for_seeds();
  for (auto& note : settings_.take_notes()) {
    // A superseded store waits for no other store.
    if (!parts_.generation.is_superseded()) turn_.act(std::move(note));
  }
}

// --- Calls.

void SettingService::make_change(Ticket ticket, const call::ChangeSetting& call) {
  if (auto good = check_store_record(call, parts_); !good) {
    return router_.close_call(ticket, fail(good.error()));
  }
  const StoredSetting* before = settings_.table().find(call.name);
  const bool was_made = before != nullptr && before->find_change(call.change) != nullptr;
  if (call.value && !parts_.room && !was_made) {
    return router_.close_call(ticket,
                              fail(Code::kFull, "the disk of node " + node_.config.name +
                                                    " is full: free some space and try again"));
  }
  std::optional<BytesView> value;
  if (call.value) value = *call.value;
  const auto made = settings_.change(call.name, value, call.change);
  const auto after = settings_.stored(turn_);
  // The ID of a removal is forgotten together with the removed record.
  if (!made && made.error().code == Code::kNotFound && call.repeat && before == nullptr) {
    return router_.close_call(
        ticket,
        fail(Code::kOutcomeUnknown,
             made.error().message + "; this call may or may not have removed it"),
        after);
  }
  if (!made) return router_.close_call(ticket, fail(made.error()), after);
  router_.close_call(ticket, SettingChanged{made->counter, made->node}, after);
}

void SettingService::serve(Ticket ticket, call::ReadSettings& call) {
  const auto after = settings_.stored(turn_);
  std::vector<wire::SettingRecord> records;
  if (call.prefix) {
    records = visible_page(settings_, call, pending_calls_.at(ticket).caller.identity);
  } else if (const auto* setting = settings_.find(call.name)) {
    records.push_back(
        {call.name, setting->stamp.counter, setting->stamp.node, BytesView(*setting->value)});
  } else {
    return router_.close_call(ticket, fail(Code::kNotFound, "there is no setting " + call.name),
                              after);
  }
  std::vector<Setting> settings;
  for (const auto& record : records) {
    auto setting = to_setting(record);
    if (!setting) return router_.close_call(ticket, fail(setting.error()), after);
    settings.push_back(std::move(*setting));
  }
  router_.close_call(ticket, std::move(settings), after);
}

}  // namespace headrace
