#include "core/context/remembered_peers.h"

#include "core/store/meta.h"
#include "core/wire/codec.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr std::size_t kMostOfEachKind = 256;  // The kinds are live members and stores.
static_assert(2 * kMostOfEachKind <= limits::kSeeds);

}  // namespace

// The row holds two arrays. A row of release 0.3 or earlier has only the first one.
RememberedPeers RememberedPeers::read(const Snapshot& store) {
  const auto bytes = meta::peers(store).value_or(Bytes{});
  wire::Reader in(bytes);
  RememberedPeers peers;
  for (auto left = in.array(limits::kSeeds); left > 0 && in.ok(); --left)
    peers.endpoints_.emplace_back(in.text(limits::kEndpointBytes));
  if (in.ok() && in.at_end()) return peers;
  for (auto left = in.array(2 * kMostOfEachKind) / 2; left > 0 && in.ok(); --left) {
    const auto id = in.id<NodeId>();
    peers.stores_.emplace(id, in.text(limits::kEndpointBytes));
  }
  return in.ok() ? peers : RememberedPeers{};
}

void RememberedPeers::update(const NodeId& self, const Membership& membership,
                             const SharedSettings& settings) {
  endpoints_.clear();
  for (const auto& member : membership.members()) {
    if (member.id() == self) continue;
    const auto& endpoint = member.about().control_endpoint;
    if (member.live() && endpoints_.size() < kMostOfEachKind) endpoints_.push_back(endpoint);
    const bool has_room = stores_.size() < kMostOfEachKind || stores_.contains(member.id());
    if (member.about().has_store && has_room) stores_[member.id()] = endpoint;
  }
  std::erase_if(stores_, [&](const auto& store) { return settings.is_retired(store.first); });
  for (const auto& [id, endpoint] : stores_) {
    const auto* member = membership.find(id);
    if (member == nullptr || !member->live()) endpoints_.push_back(endpoint);
  }
}

void RememberedPeers::write(WriteBatch& batch) const {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(endpoints_.size());
  for (const auto& endpoint : endpoints_) out.text(endpoint);
  out.array(2 * stores_.size());
  for (const auto& [id, endpoint] : stores_) out.id(id).text(endpoint);
  meta::set_peers(batch, bytes);
}

}  // namespace headrace
