// NodeContext: what the Peer, its CallRouter and its StoreEngine all need to know about the node.
//
// Owned by the Peer and used by its thread. The Peer sets the time of `turn` for each frame, call,
// tick and end of a turn, so the other classes read the time from there.
#pragma once

#include "core/base/random.h"
#include "core/context/event_port.h"
#include "core/context/installation.h"
#include "core/context/owner_directory.h"
#include "core/context/peer_config.h"
#include "core/context/refused_peers.h"
#include "core/member/membership.h"
#include "core/schedule/declared.h"
#include "core/turn/receipts.h"
#include "core/turn/turn.h"

namespace headrace {

struct NodeContext {
  // `port` must outlive the context.
  NodeContext(PeerConfig given, EventPort& port);

  bool is_live(const NodeId& node) const;
  bool has_advert(const NodeId& node) const { return !membership.advert(node).empty(); }
  // Schedules the node's advert to be published again at the end of this turn, or at `when`.
  void renew_advert(MonoTime when = MonoTime::min()) { advert_at = std::min(advert_at, when); }

  PeerConfig config;
  EventPort& events;
  Random random;
  Membership membership;
  Installation installation{config, membership};
  OwnerDirectory owners{membership};
  RefusedPeers refused{membership};
  schedule::Declared declared;
  Turn turn;
  Receipts receipts{[this](const NodeId& node) { return node != config.id && is_live(node); }};

  std::vector<NodeId> connecting_data_lanes{};  // Their handshakes are crossing a long link.
  MonoTime opened{};
  MonoTime advert_at = kNever;
  bool members_changed = false;  // In this turn.
  bool closing = false;          // The node has stopped consuming.
  bool hears_jobs = false;       // The node has registrations for `$sys.job`.
  bool jobs_travel = false;      // Jobs move between owners, so an ID does not identify the owner.
};

}  // namespace headrace
