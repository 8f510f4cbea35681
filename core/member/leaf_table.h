// LeafTable: the leaves that have dialled a store, with their states and adverts.
//
// Each store judges its leaves alone, and tells no other node about them. A leaf is *admitted* once
// it has sent a LeafHello on the control lane and a LeafPing on the data lane, under one routing ID
// and credential. From then on, the table reports the leaf with the same outputs as a member.
//
// Part of a Membership, and called by its thread. The caller has checked each LeafHello. The limits
// are limits::kLeaves and limits::kAdvertsBytes.
#pragma once

#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "core/member/shared.h"
#include "core/wire/leaf.h"

namespace headrace {

// Where a frame has come from. The frame's head claims the first two fields, and the transport has
// established the others.
struct LeafSource {
  NodeId id;
  Incarnation incarnation = 0;
  BytesView route;       // The routing ID of the leaf's two connections.
  BytesView credential;  // The key of the connection's certificate. Empty at a plain listener.
};

class LeafTable final {
 public:
  explicit LeafTable(Shared& shared) : shared_(shared) {}

  // Returns false if the limits leave no room for the leaf.
  bool on_hello(MonoTime now, const LeafSource& from, wire::LeafHello hello);
  // Returns true if this ping has admitted the leaf.
  bool on_ping(MonoTime now, const LeafSource& from, wire::Lane lane, const wire::LeafPing& ping);
  void on_leave(MonoTime now, const LeafSource& from);
  // Call this for every frame. Returns whether the sender is an admitted leaf, which is then alive.
  bool heard(MonoTime now, const LeafSource& from);
  // The control connection with this routing ID has ended. Returns its leaf, if that is live.
  std::optional<NodeId> on_closed(MonoTime now, BytesView route);
  // Fills in what the table knows about the sender.
  void describe(const LeafSource& from, wire::LeafAck& ack) const;

  void tick(MonoTime now);
  MonoTime next_timer() const { return sweep_at_; }
  void shift(Nanos by);
  void leave(const Numbers& own);  // Tells the live leaves that the store closes.

  // The admitted leaves, including dead ones while they are remembered.
  const std::vector<MemberRecord>& all() const { return table_.all(); }
  const MemberRecord* find(const NodeId& id) const {
    return leaves_.empty() ? nullptr : table_.find(id);
  }
  std::size_t live() const { return table_.live(); }
  // Both are empty for an unknown leaf, and valid until the next input.
  BytesView advert(const NodeId& id) const;
  BytesView route(const NodeId& id) const;

  void invariants() const;

 private:
  struct Leaf {
    Bytes route;
    Bytes credential;
    Bytes advert;
    MonoTime heard_at{};
    MonoTime closed_at = kNever;
  };
  struct Newcomer {  // It has greeted only on the control lane.
    wire::Update self;
    Leaf leaf;
  };
  using Newcomers = std::map<Bytes, Newcomer, std::less<>>;  // By routing ID.

  const MemberRecord* find_admitted(const LeafSource& from) const;
  const Newcomer* find_newcomer(const LeafSource& from) const;
  bool make_room(std::size_t advert_bytes);
  Newcomers::iterator drop_newcomer(Newcomers::iterator newcomer);
  void admit(MonoTime now, Newcomer newcomer);
  void set_state(MonoTime now, const MemberRecord& record, MemberState state);
  MemberState state_at(MonoTime now, const Leaf& leaf) const;
  void forget(const NodeId& id);

  Shared& shared_;
  MemberTable table_;
  std::unordered_map<NodeId, Leaf> leaves_;  // One for each record. The order is never used.
  std::map<Bytes, NodeId, std::less<>> by_route_;
  Newcomers newcomers_;
  std::size_t advert_bytes_ = 0;  // Of the leaves and the newcomers.
  MonoTime sweep_at_ = kNever;
};

}  // namespace headrace
