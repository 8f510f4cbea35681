// RefusedPeers: the nodes, leaves and clients that this node has recently refused because they have
// another protocol version. The list serves the log, errors and `headrace status`, and decides
// nothing.
//
// Part of the NodeContext, and used by the Peer's thread. Anybody who reaches the node can add
// entries, so the list is short, and its texts are printable.
#pragma once

#include <string>
#include <vector>

#include "core/member/membership.h"
#include "core/wire/version.h"

namespace headrace {

struct RefusedPeer {
  enum class Kind : std::uint8_t { kNode, kLeaf, kClient };

  Kind kind = Kind::kNode;
  NodeId id{};             // Zero for a client.
  std::string name{};      // A client's credential or user. Empty if the name is not known.
  std::string endpoint{};  // Of a node, if known.
  wire::Release release{};
  MonoTime last_seen{};

  std::string subject() const;  // Such as "node a at tcp://10.0.0.1:7420".
  // Names both releases and the remedy. `self` is a noun phrase for the refusing node.
  std::string conflict(std::string_view self) const;
};

class RefusedPeers final {
 public:
  // A refused node or leaf tries again within this time.
  static constexpr std::chrono::seconds kRememberedFor{60};

  // `membership` must outlive this object.
  explicit RefusedPeers(const Membership& membership) : membership_(membership) {}

  // Returns whether the peer is new in the list.
  bool add(RefusedPeer peer);
  // Leaves out the nodes that have been upgraded and have joined.
  std::vector<RefusedPeer> recent(MonoTime now) const;
  // A clause for an error's message that names a refused node, or an empty text. Unless `node` is
  // zero, only that node counts.
  std::string as_cause(MonoTime now, const NodeId& node = {}) const;

 private:
  bool is_outdated(const RefusedPeer& peer, MonoTime now) const;

  const Membership& membership_;
  std::vector<RefusedPeer> peers_;
};

}  // namespace headrace
