// MemberDetails: what a node has measured or read about its members and leaves beyond their
// membership, which is each one's round trip, clock and release. The class also builds the rows
// that users see.
//
// Owned by the Peer and called by its thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/context/node_advert.h"
#include "core/context/node_context.h"
#include "core/peer/member_security.h"
#include "core/peer/ping_figures.h"
#include "headrace/member.h"

namespace headrace {

class MemberDetails final {
 public:
  // Both arguments must outlive this object.
  MemberDetails(const NodeContext& node, const MemberSecurity& security)
      : node_(node), security_(security) {}

  void on_round_trip(const RoundTrip& trip);
  void on_advert(const NodeId& member, const NodeAdvert& advert);
  void on_restarted(const NodeId& member) { pings_.erase(member); }
  void forget(const NodeId& member);

  // How far the member's clock is ahead of this node's.
  std::optional<Micros> clock_skew(const NodeId& member) const;
  // See PingFigures::earliest_time().
  std::optional<WallTime> earliest_time_at(const NodeId& member, MonoTime now) const;
  // How far this node's clock is from the clocks of most other stores.
  Micros own_clock_skew() const;
  // The caller adds what only the store knows: `draining`, and that the node is superseded.
  Member describe(const MemberRecord& member, const Now& now) const;

  void invariants() const;

 private:
  const NodeContext& node_;
  const MemberSecurity& security_;
  std::map<NodeId, PingFigures> pings_;
  std::map<NodeId, std::string> releases_;  // From the adverts. Kept while a member is offline.
};

}  // namespace headrace
