#include "core/engine/namesake_watch.h"

#include "core/base/name.h"
#include "core/engine/backlog_service.h"
#include "core/wire/kinds.h"
#include "core/wire/protocol_level.h"

namespace headrace {
namespace {

// The other stores have this long to come up, and to report that the namesake has retired.
constexpr Millis kLookForNamesakesEvery{3'000};
constexpr Millis kLookInRecordsFor{60'000};
constexpr std::size_t kMostNamesakes = 8;

void tell_if_namesake(NodeContext& node, const MemberRecord& live, const MemberRecord& offline) {
  const wire::Description& about = live.about();
  // Generated names coincide by chance.
  const bool has_name = offline.about().name == about.name && about.name != name_of(live.id());
  if (!has_name && offline.about().control_endpoint != about.control_endpoint) return;
  if (live.id() == node.config.id || !supports(node.level_of(live.id()), Feature::kNamesakes))
    return;
  Bytes message;
  encode(message, Namesake{offline.id(), has_name});
  node.turn.send(live.id(), wire::Lane::kControl, std::move(message));
}

}  // namespace

void encode(Bytes& out, const Namesake& message) {
  wire::Writer(out)
      .array(3)
      .u64(wire::number(wire::Kind::kNamesake))
      .id(message.store)
      .boolean(message.has_name);
}

bool decode(wire::Reader& in, Namesake& message) {
  message.store = in.id<NodeId>();
  message.has_name = in.boolean();
  return in.ok();
}

void tell_of_namesakes(NodeContext& node, const NodeId& changed) {
  const MemberRecord* store = node.membership.find(changed);
  if (store == nullptr || !store->about().has_store) return;
  for (const MemberRecord& other : node.membership.members()) {
    if (other.live() == store->live() || !other.about().has_store) continue;
    store->live() ? tell_if_namesake(node, *store, other) : tell_if_namesake(node, other, *store);
  }
}

void NamesakeWatch::receive(wire::Reader& in) {
  Namesake told;
  if (!decode(in, told) || suspects_.size() >= kMostNamesakes) return;
  if (suspects_.try_emplace(told.store, told.has_name ? "name" : "address").second)
    look_at_ = turn_.mono + kLookForNamesakesEvery;
}

void NamesakeWatch::find_in_records() {
  if (node_.config.name == name_of(node_.config.id)) return;
  parts_.records.for_each(kStoreNames, [&](const std::string& name, const StoredSetting& record) {
    const auto store = NodeId::parse(name.substr(kStoreNames.size()));
    if (record.value && store &&
        BacklogService::last_name_of(settings_, *store) == node_.config.name)
      suspects_[*store] = "name";
  });
}

void NamesakeWatch::end_turn() {
  if (node_.config.is_replica_set || turn_.mono < look_at_) return;
  look_at_ = turn_.mono + kLookForNamesakesEvery;
  const auto age = turn_.mono - node_.opened;
  if (age < kLookForNamesakesEvery || !settings_.is_complete()) return;
  if (age < kLookInRecordsFor) find_in_records();
  for (const auto& [store, shared] : std::exchange(suspects_, {})) {
    if (store == node_.config.id || node_.is_live(store) || settings_.is_retired(store)) continue;
    if (parts_.namesakes.size() < kMostNamesakes)
      parts_.namesakes.emplace(store, shared == "name" ? node_.config.name : store.hex());
    if (std::exchange(has_warned_, true)) continue;
    turn_.note(
        LogCode::warning("store.namesake_offline"),
        "the cluster knows another store with this store's " + shared + ", which has the ID " +
            store.hex() +
            " and is offline; one of the two may have been started in the wrong folder, so check "
            "that this store has the data directory with your jobs");
  }
}

}  // namespace headrace
