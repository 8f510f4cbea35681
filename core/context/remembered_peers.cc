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

// The row holds three arrays. A row of an earlier release has only the first one or two.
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
  if (in.ok() && in.at_end()) return peers;
  for (auto left = in.array(kMostOfEachKind); left > 0 && in.ok(); --left)
    peers.services_.insert(in.id<NodeId>());
  return in.ok() ? peers : RememberedPeers{};
}

// Only a hello to a store names its receiver. Discovery finds the other nodes again.
std::vector<std::string> RememberedPeers::endpoints_to_dial(const PeerConfig& node) const {
  if (node.open_endpoint.empty()) return endpoints_;
  std::vector<std::string> endpoints;
  for (const auto& [id, endpoint] : stores_to_greet(node)) endpoints.push_back(endpoint);
  return endpoints;
}

// The programs that have found a service at the default address follow that address.
std::map<NodeId, std::string> RememberedPeers::stores_to_greet(const PeerConfig& node) const {
  auto stores = stores_;
  if (node.is_service && !node.open_endpoint.empty() && node.control_endpoint != node.open_endpoint)
    std::erase_if(stores, [this](const auto& store) { return !is_service(store.first); });
  return stores;
}

// A program that names its seeds may have chosen another installation than the one that it once
// discovered. If not, the seeds tell it of that store again.
RememberedPeers RememberedPeers::read(const Snapshot& store, const PeerConfig& node) {
  auto peers = read(store);
  if (!node.is_service && !node.seeds.empty() && !node.open_endpoint.empty())
    std::erase_if(peers.stores_, [&](const auto& one) { return one.second == node.open_endpoint; });
  return peers;
}

void RememberedPeers::update(const NodeId& self, const Membership& membership,
                             const SharedSettings& settings) {
  endpoints_.clear();
  for (const auto& member : membership.members()) {
    if (member.id() == self) continue;
    const auto& endpoint = member.about().control_endpoint;
    if (member.live() && endpoints_.size() < kMostOfEachKind) endpoints_.push_back(endpoint);
    const bool has_room = stores_.size() < kMostOfEachKind || stores_.contains(member.id());
    // A store at this node's own address is a predecessor, which this node has never met.
    const bool is_here = endpoint == membership.members().front().about().control_endpoint;
    if (!member.about().has_store || !has_room || is_here) continue;
    stores_[member.id()] = endpoint;
    if (member.about().is_service) services_.insert(member.id());
  }
  std::erase_if(stores_, [&](const auto& store) { return settings.is_retired(store.first); });
  std::erase_if(services_, [&](const NodeId& id) { return !stores_.contains(id); });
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
  if (!services_.empty()) out.array(services_.size());
  for (const auto& id : services_) out.id(id);
  meta::set_peers(batch, bytes);
}

}  // namespace headrace
