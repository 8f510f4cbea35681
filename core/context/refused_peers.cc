#include "core/context/refused_peers.h"

#include <algorithm>
#include <utility>

#include "headrace/limits/membership.h"

namespace headrace {

std::string RefusedPeer::subject() const {
  const auto place = endpoint.empty() ? "" : " at " + endpoint;
  if (kind == Kind::kNode) return "node " + (name.empty() ? id.hex() : name) + place;
  return (kind == Kind::kLeaf ? "a leaf" : "a client") + (name.empty() ? "" : " of " + name) +
         place;
}

std::string RefusedPeer::conflict(std::string_view self) const {
  return wire::version_conflict(subject(), release, self, wire::Release::own());
}

bool RefusedPeers::add(RefusedPeer peer) {
  std::erase_if(peers_, [&](const RefusedPeer& known) {
    return peer.last_seen - known.last_seen >= kRememberedFor;
  });
  const auto known = std::ranges::find_if(peers_, [&](const RefusedPeer& one) {
    return one.kind == peer.kind && one.id == peer.id && one.release == peer.release &&
           (!peer.id.is_zero() || (one.name == peer.name && one.endpoint == peer.endpoint));
  });
  if (known == peers_.end()) {
    if (peers_.size() == limits::kRefusedPeers) return false;
    peers_.push_back(std::move(peer));
    return true;
  }
  // Not every message names its sender.
  if (!peer.name.empty()) known->name = std::move(peer.name);
  if (!peer.endpoint.empty()) known->endpoint = std::move(peer.endpoint);
  known->may_have_store |= peer.may_have_store;
  known->last_seen = peer.last_seen;
  return false;
}

// An upgraded node without a store has a new ID, so its name or its address must stand for it.
bool RefusedPeers::is_outdated(const RefusedPeer& peer, MonoTime now) const {
  if (now - peer.last_seen >= kRememberedFor) return true;
  if (peer.kind != RefusedPeer::Kind::kNode) return false;
  return std::ranges::any_of(membership_.members(), [&](const MemberRecord& member) {
    const wire::Description& about = member.about();
    return member.state == MemberState::kAlive && member.since >= peer.last_seen &&
           (member.id() == peer.id || about.name == peer.name ||
            about.control_endpoint == peer.endpoint);
  });
}

std::vector<RefusedPeer> RefusedPeers::recent(MonoTime now) const {
  auto peers = peers_;
  std::erase_if(peers, [&](const RefusedPeer& peer) { return is_outdated(peer, now); });
  return peers;
}

std::string RefusedPeers::as_cause(MonoTime now, const NodeId& node) const {
  for (const RefusedPeer& peer : peers_) {
    const bool counts =
        peer.kind == RefusedPeer::Kind::kNode && (node.is_zero() || peer.id == node);
    if (counts && !is_outdated(peer, now)) return peer.conflict("this node");
  }
  return {};
}

std::string RefusedPeers::store_as_cause(MonoTime now) const {
  for (const RefusedPeer& peer : peers_) {
    if (peer.may_have_store && !is_outdated(peer, now)) return peer.conflict("this node");
  }
  return {};
}

Result<void> RefusedPeers::check_is_not_running(MonoTime now, const NodeId& node,
                                                const std::string& action) const {
  const auto cause = node.is_zero() ? "" : as_cause(now, node);
  if (cause.empty()) return {};
  return fail(Code::kInUse,
              "cannot " + action +
                  ", because a node that seems offline is running, and may have taken work: " +
                  cause + ", or stop it and wait for a minute");
}

std::set<NodeId> RefusedPeers::nodes(MonoTime now) const {
  std::set<NodeId> ids;
  for (const RefusedPeer& peer : peers_) {
    if (!peer.id.is_zero() && !is_outdated(peer, now)) ids.insert(peer.id);
  }
  return ids;
}

}  // namespace headrace
