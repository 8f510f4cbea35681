// LeafService: answers the leaves that dial this node. Any node tells a leaf where the stores are.
// A store also checks the leaf's greeting, and passes the greeting to its LeafTable.
//
// Owned by the Peer and called by its thread. Nothing blocks.
#pragma once

#include <set>
#include <string>

#include "core/base/metric_list.h"
#include "core/context/node_context.h"
#include "core/router/caller_identity.h"
#include "core/wire/leaf.h"

namespace headrace {

class LeafService final {
 public:
  // `node` must outlive the service.
  explicit LeafService(NodeContext& node) : node_(node) {}

  // Whether an admitted leaf may send a message of this kind. The kinds of wire::LeafMessage are
  // not included.
  static bool accepts(wire::Kind kind);

  // `cluster` is the hash in the frame's head, and `identity` belongs to the connection.
  void receive(const LeafSource& from, std::uint64_t cluster, const IdentityPtr& identity,
               wire::Lane lane, wire::LeafMessage message);
  void count_refused_message() { ++messages_refused_; }
  // Call this after membership. If the stores may have changed, the leaves get a new list.
  void end_turn(bool may_have_changed);
  void metrics(MetricList& out) const;

 private:
  Result<void> check_connection(std::uint64_t cluster, const IdentityPtr& identity) const;
  Result<void> check_hello(const LeafSource& from, const IdentityPtr& identity,
                           const wire::LeafHello& hello) const;
  void on_ping(const LeafSource& from, wire::Lane lane, const wire::LeafPing& ping);
  void on_hello(const LeafSource& from, const IdentityPtr& identity, wire::LeafHello hello);
  void acknowledge(const LeafSource& from, wire::LeafAck ack);
  void refuse(const LeafSource& from, std::uint64_t token, const Error& why);
  void renew_view();

  NodeContext& node_;
  LeafTable& leaves_ = node_.membership.leaves();
  Bytes view_;  // An encoded LeafView.
  std::uint64_t view_version_ = 0;
  MonoTime view_expires_ = MonoTime::min();
  std::set<std::string> logged_refusals_;
  std::uint64_t messages_refused_ = 0;
};

}  // namespace headrace
