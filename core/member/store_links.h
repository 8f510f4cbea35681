// StoreLinks: the membership of a leaf, which takes the place of SWIM there.
//
// A leaf asks its seeds where the stores are, dials each store and greets it. The member table then
// holds only the leaf and the stores. A store is alive there while it answers and has admitted the
// leaf. What other nodes report about a store decides only whether the leaf dials that store.
// The leaf keeps trying each store until the cluster reports that the store has retired.
//
// Part of a Membership, and called by its thread. One timer serves all seeds and stores, so an idle
// leaf wakes once in each Profile::leaf_ping_interval.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "core/member/generations.h"
#include "core/member/leaf_seeds.h"
#include "core/member/shared.h"
#include "core/wire/leaf.h"

namespace headrace {

class StoreLinks final {
 public:
  // `key` is the leaf's own public key. A pinned address among `seeds` names a known store.
  StoreLinks(Shared& shared, const std::vector<std::string>& seeds, Bytes key);

  void start(MonoTime now);
  void receive(MonoTime now, const NodeId& from, Incarnation life,
               const wire::LeafMessage& message);
  // A frame that names this incarnation of the leaf has come, so its sender has admitted the leaf.
  void heard(MonoTime now, const NodeId& from, Incarnation life);
  void set_advert(Bytes advert);
  void tick(MonoTime now);
  MonoTime next_timer() const { return std::min(ping_at_, review_at_); }
  void shift(Nanos by);
  void leave();

  // True once a store has admitted the leaf, and the seeds and all other live stores have answered
  // or have had their time. Stays true.
  bool ready() const { return ready_; }
  BytesView advert(const NodeId& id) const;
  LeafSeeds& seeds() { return seeds_; }
  bool awaits_first_answer() const;  // See Membership.

 private:
  // What the leaf knows about one incarnation of a store.
  struct Store {
    MemberState reported = MemberState::kAlive;  // The cluster's belief.
    Bytes advert{};
    std::uint64_t view = 0;  // The version of its last LeafView.
    MonoTime dial_from{};    // The leaf does not dial the store before this time.
    MonoTime heard_at{};     // The last sign that the store is alive and has admitted the leaf.
    bool was_connected = false;
    bool has_answered = false;
    bool is_retired = false;
    std::vector<NodeId> lists_as_retired{};
    std::string warning{};  // As last logged.

    // The present connections. The token is 0 while the store is not dialled.
    std::uint64_t token = 0;
    MonoTime redial_at = kNever;  // Applies while the store is not live.
    MonoTime hello_at{};          // A LeafHello is not repeated before this time.
    Nanos round_trip{};
  };

  bool is_of_own_cluster(const wire::LeafView& view) const;
  void on_view(const NodeId& from, Incarnation life, const wire::LeafView& view);
  void on_ack(const NodeId& from, Incarnation life, const wire::LeafAck& ack);
  void learn(const wire::ViewedStore& told, MonoTime dial_from);
  const MemberRecord& add(const wire::ViewedStore& told, MonoTime dial_from);
  void follow(const MemberRecord& record, const wire::ViewedStore& told, MonoTime dial_from);
  void forget(const NodeId& id);
  void forget_unneeded();
  void set_state(const MemberRecord& record, MemberState state);
  void confirm(const MemberRecord& record);
  void judge(const MemberRecord& record);
  void warn_if_retired(const MemberRecord& record);
  void warn(Store& store, LogCode code, const std::string& text);

  bool should_dial(const MemberRecord& record) const;
  void review();
  void dial(const NodeId& id);
  void hang_up(const NodeId& id);
  void greet(const NodeId& id);
  void ping(const NodeId& id, wire::Lane lane);

  Shared& shared_;
  const Bytes key_;
  LeafSeeds seeds_;
  Generations generations_;
  std::map<NodeId, Store> stores_;  // One for each member except the leaf itself.
  // The last list that named no known store, and its sender. It counts if a seed has sent it.
  std::pair<NodeId, wire::LeafView> unproven_;
  Bytes advert_;
  std::uint64_t last_token_;
  std::uint64_t ticks_ = 0;
  MonoTime ping_at_ = kNever;
  MonoTime review_at_ = kNever;  // The next `dial_from`.
  bool ready_ = false;
  bool is_outlived_ = false;  // A store knows a higher incarnation of this leaf.
};

}  // namespace headrace
