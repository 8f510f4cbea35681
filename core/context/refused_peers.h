// RefusedPeers: the nodes, leaves and clients that this node has recently refused because they have
// another protocol version. The list serves the log, errors and `headrace status`. It also keeps a
// refused store from being treated as lost, because such a store still runs and takes work.
//
// Part of the NodeContext, and used by the Peer's thread. Anybody who reaches the node can add
// entries, so the list is short, and its texts are printable.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/member/membership.h"
#include "core/wire/version.h"

namespace headrace {

struct RefusedPeer {
  enum class Kind : std::uint8_t { kNode, kLeaf, kClient };

  Kind kind = Kind::kNode;
  NodeId id{};             // Only of a node.
  std::string name{};      // A node's name, or else the credential or the user. May be empty.
  std::string endpoint{};  // A node's endpoint, or else the address of the machine. May be empty.
  bool may_have_store = false;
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
  // The same for any refused node that may have a store.
  std::string store_as_cause(MonoTime now) const;
  // Fails with kInUse if `node` is refused. `action` continues the word "cannot".
  Result<void> check_is_not_running(MonoTime now, const NodeId& node,
                                    const std::string& action) const;
  std::set<NodeId> nodes(MonoTime now) const;

 private:
  bool is_outdated(const RefusedPeer& peer, MonoTime now) const;

  const Membership& membership_;
  std::vector<RefusedPeer> peers_;
};

}  // namespace headrace
