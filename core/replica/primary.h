// Primary: the replica that appends to the log, for the length of one term.
//
// The primary sends heartbeats, decides what is committed, and changes the members one at a time.
// It replaces a replica that has lost its files, and makes a learner a voter when the learner has
// caught up. It never removes itself, but transfers the leadership first.
#pragma once

#include <map>
#include <optional>

#include "core/replica/context.h"
#include "core/replica/follower_progress.h"
#include "core/replica/node_reach.h"

namespace headrace::replica {

class Primary final {
 public:
  explicit Primary(Context& context);

  void on_reply(const NodeId& from, const Head& head, const Body& reply);
  // The sender has lost its primary. If the sender is not a member, it gets a RemovalNotice.
  void on_vote_request(const NodeId& from, const Head& head);
  void on_probe_of_node(const NodeId& from, Probe::Way way) {
    node_reach_.on_probe(self_.turn.mono, from, way);
  }
  // Ends the lease if this host's clock is wrong. Call it whenever the time or the clocks change.
  void check_clock();
  void end_turn();
  MonoTime next_timer() const;

  // replica.h describes the following functions.
  std::optional<Lease> lease() const;
  Index propose(const WriteBatch& rows) { return append(Entry(term_, rows)); }
  bool has_room() const { return self_.room && quorum_has_room(); }
  Result<void> add(const NodeId& host, const std::string& name);
  Result<void> remove(const NodeId& host);
  Result<void> set_phase(Phase phase, const NodeId& heir);
  Result<void> transfer(const NodeId& host);
  void disband();
  bool wants_verification() const;
  bool may_keep_vote() const;

  // Why this replica must step down now, if it must.
  std::optional<std::string> why_over() const;
  // What keeps this primary from serving, although a quorum answers its heartbeats.
  bool cannot_commit() const;
  bool hides_node() const;
  Index matched_by_all() const;
  call::ReplicaView::Host describe(const Member& member) const;

 private:
  struct Transfer {
    NodeId to{};
    MonoTime until{};
    bool told = false;
  };

  // A host whose process or disk has just failed still seems to work. So before a rebuild or a
  // removal, the remaining quorum must store a new, empty entry.
  struct TestEntry {
    Index index = 0;
    MonoTime until = MonoTime::min();  // Afterwards, the entry proves nothing.
  };

  // What a host must offer to count for a quorum, besides keeping up with the log.
  struct Demand {
    NodeId without{};  // This host does not count.
    Index stored = 0;  // The host has synced this entry.
    bool room = false;
    bool intact = false;
  };

  Index append(Entry entry);
  void change(Config config);
  Result<void> may_change() const;
  Result<void> check_quorum_stays(const Config& rest, const Member& leaving);
  void follow_config();
  void advance_commit();
  void tend_members();
  void tend_damage();
  Index renew(TestEntry& entry, Millis lifetime);
  bool quorum_works(const Config& config, const Demand& demand) const;
  // The best voter to take over, or zero. Unless `only` is zero, no other voter is considered.
  NodeId best_successor(const NodeId& only) const;
  NodeId intact_successor() const;
  void beat();
  bool finds_divergence(const Head& head, const Body& reply) const;
  MonoTime lease_end() const;
  bool quorum_has_room() const;
  const FollowerProgress* follower_of(const NodeId& host) const;
  bool is_self(const Member& member) const { return member.host == self_.options.host; }

  Context& self_;
  const Term term_;
  const MonoTime elected_at_;
  Index first_ = 0;  // The first entry of this term.
  std::map<NodeId, FollowerProgress> followers_;
  NodeReach node_reach_;
  MonoTime beat_at_, tell_former_at_;
  MonoTime appended_at_{};
  bool had_wrong_clock_ = false;
  std::map<NodeId, TestEntry> removals_, rebuilds_;
  std::optional<Member> removed_;  // Notified once its removal is committed.
  std::optional<Transfer> transfer_;
  MonoTime disbanded_at_ = kNever;
};

}  // namespace headrace::replica
