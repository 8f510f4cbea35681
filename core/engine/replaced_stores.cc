#include "core/engine/replaced_stores.h"

#include "core/base/name.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/engine/backlog_service.h"
#include "core/settings/retirement_record.h"
#include "core/wire/kinds.h"

namespace headrace {
namespace {

using Sign = ReplacedStore::Sign;

// The other stores have this long to come up, and to report that the old store has retired.
constexpr Millis kLookAgainAfter{3'000};
constexpr Millis kLookInRecordsFor{60'000};
constexpr std::size_t kMostReplacedStores = 8;

void tell(NodeContext& node, const MemberRecord& live, const ReplacedStore& offline) {
  if (live.id() == node.config.id || !node.has_advert(live.id())) return;
  Bytes message;
  encode(message, offline);
  node.turn.send(live.id(), wire::Lane::kControl, std::move(message));
}

std::optional<Sign> sign_of_replacement(const MemberRecord& live, const MemberRecord& offline,
                                        const NodeId& owner) {
  const wire::Description& about = live.about();
  // Generated names coincide by chance.
  if (offline.about().name == about.name && about.name != name_of(live.id())) return Sign::kName;
  if (offline.about().control_endpoint == about.control_endpoint) return Sign::kAddress;
  return offline.id() == owner ? std::optional(Sign::kOwner) : std::nullopt;
}

}  // namespace

void encode(Bytes& out, const ReplacedStore& message) {
  wire::Writer(out)
      .array(4)
      .u64(wire::number(wire::Kind::kReplacedStore))
      .id(message.id)
      .u64(static_cast<std::uint64_t>(message.sign))
      .text(message.name);
}

bool decode(wire::Reader& in, ReplacedStore& message) {
  message.id = in.id<NodeId>();
  message.sign = static_cast<Sign>(in.u64(static_cast<std::uint64_t>(Sign::kOwner)));
  message.name = in.text(limits::kNameBytes);
  return in.ok();
}

void tell_of_replaced_stores(NodeContext& node, const NodeId& changed, const NodeId& owner) {
  const MemberRecord* store = node.membership.find(changed);
  if (store == nullptr || !store->about().has_store) return;
  for (const MemberRecord& other : node.membership.members()) {
    if (other.live() == store->live() || !other.about().has_store) continue;
    const MemberRecord& live = store->live() ? *store : other;
    const MemberRecord& offline = store->live() ? other : *store;
    if (const auto sign = sign_of_replacement(live, offline, owner))
      tell(node, live, {offline.id(), *sign, offline.about().name});
  }
  // A member drops a dead store from its view after a day, but keeps that store as its owner.
  if (store->live() && !owner.is_zero() && node.membership.find(owner) == nullptr)
    tell(node, *store, {owner, Sign::kOwner});
}

bool is_unmet(const StoreParts& parts, const NodeId& store) {
  return parts.settings.table().find(retirement_record_of(store)) == nullptr;
}

// The workers report each owner that goes offline, and the cluster usually knows that owner.
bool ReplacedStores::is_news(const ReplacedStore& store) const {
  return store.sign != Sign::kOwner || is_unmet(parts_, store.id);
}

void ReplacedStores::receive(wire::Reader& in) {
  ReplacedStore told;
  if (!decode(in, told) || !is_news(told) || suspects_.size() >= kMostReplacedStores) return;
  told.name =
      told.name.empty() ? told.id.hex() : fit_text(printable(told.name), limits::kNameBytes);
  if (suspects_.try_emplace(told.id, told).second) look_at_ = turn_.mono + kLookAgainAfter;
}

void ReplacedStores::find_in_records() {
  const std::string& own_name = node_.config.name;
  if (own_name == name_of(node_.config.id)) return;
  parts_.records.for_each(kStoreNames, [&](const std::string& name, const StoredSetting& record) {
    const auto store = NodeId::parse(name.substr(kStoreNames.size()));
    if (record.value && store && BacklogService::last_name_of(settings_, *store) == own_name)
      suspects_[*store] = {*store, Sign::kName, own_name};
  });
}

void ReplacedStores::warn_of_namesake(const ReplacedStore& store) {
  if (std::exchange(has_warned_, true)) return;
  const std::string shared = store.sign == Sign::kName ? "name" : "address";
  turn_.note(LogCode::warning("store.namesake_offline"),
             "the cluster knows another store with this store's " + shared + ", which has the ID " +
                 store.id.hex() +
                 " and is offline; one of the two may have been started in the wrong folder, so "
                 "check that this store has the data directory with your jobs");
}

void ReplacedStores::end_turn() {
  if (node_.config.is_replica_set || turn_.mono < look_at_) return;
  look_at_ = turn_.mono + kLookAgainAfter;
  const auto age = turn_.mono - node_.opened;
  if (age < kLookAgainAfter || !settings_.is_complete()) return;
  if (age < kLookInRecordsFor) find_in_records();
  for (const auto& [id, store] : std::exchange(suspects_, {})) {
    if (id == node_.config.id || node_.is_live(id) || settings_.is_retired(id) || !is_news(store))
      continue;
    if (parts_.replaced_stores.size() < kMostReplacedStores)
      parts_.replaced_stores.emplace(id, store);
    if (store.sign != Sign::kOwner) warn_of_namesake(store);
  }
}

}  // namespace headrace
