// Membership of one node: who else is there, alive or not, where, and with which advert.
//
// SWIM with the Lifeguard refinements over the control lane, digest sync, a reconnector for what
// was lost, and adverts pulled by whoever is behind. A pure state machine: each input has the time,
// and leaves outputs that take_outputs() drains. Owned by the Peer, called by its one thread;
// nothing blocks.
//
// A store also knows the leaves that have dialled it (LeafTable). At a leaf, SWIM never starts, and
// StoreLinks fills the table of members with the stores.
//
// Time must not run backwards between inputs. Call tick() when next_timer() has come; calling it
// early does no harm. Read all waiting input before tick(), else answers that lie there become
// suspicions.
//
// Limits: limits::kMembers members, of which surplus is refused and noted; messages as in
// core/wire/member.h. A message that does not decode changes nothing and is the caller's to count.
// Iterates over no hash map, so the same inputs and seed give the same outputs everywhere.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/metric_list.h"
#include "core/member/adverts.h"
#include "core/member/generations.h"
#include "core/member/joiner.h"
#include "core/member/leaf_table.h"
#include "core/member/prober.h"
#include "core/member/reminders.h"
#include "core/member/shared.h"
#include "core/member/store_links.h"
#include "core/member/suspicion.h"
#include "core/member/syncer.h"
#include "core/member/twin.h"

namespace headrace {

struct MembershipOptions {
  NodeId id;
  Incarnation incarnation = 0;  // above that of each earlier start
  wire::Description about;
  Profile profile;
  std::vector<std::string> seeds;  // control endpoints; the node's own among them is fine
  std::vector<std::string>
      remembered;          // peers of an earlier start; they help, but ready() does not need them
  Lives* lives = nullptr;  // shared with others of the same thread; null: it keeps its own
  std::string owner{};     // dialled like a seed, but ready() does not need it; empty: none
  Bytes leaf_key{};        // The node's public key if the node is a leaf, and otherwise empty.
};

class Membership final {
 public:
  // `random` must outlive this.
  Membership(MembershipOptions options, Random& random);
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  // Before start(): a live member that is known beforehand, kept in MembershipOptions::lives. Nobody
  // is told. For a world that begins with a cluster that has long been formed.
  void know(const LifeRef& life);
  // Before start(): a store of an earlier start. It is greeted until it is live or retired.
  void look_for(NodeId store, const std::string& endpoint) { joiner_.look_for(store, endpoint); }
  // Once, first. Dials seeds and remembered peers.
  void start(MonoTime now);

  // A message of the membership group, from the node that the frame's head names.
  Result<void> receive(MonoTime now, NodeId from, BytesView message);
  // A message from another cluster. Refuses a Hello with the name of this node's `cluster`, and logs
  // such a refusal of this node's own Hello. Ignores all other messages.
  void receive_foreign(MonoTime now, BytesView message, const std::string& cluster);
  // A node of another protocol version has answered the hello or the leaf's ping with this number.
  // Returns the address that was dialled, if it is known. That address is not logged as silent.
  std::string on_other_version(std::uint64_t number) {
    return stores_ ? stores_->seeds().on_other_version(number) : joiner_.on_other_version(number);
  }
  void tick(MonoTime now);
  // When tick() has something to do; kNever if nothing is under way.
  MonoTime next_timer() const {
    return stores_ ? stores_->next_timer() : std::min(next_timer_, leaves_.next_timer());
  }

  // Any valid frame came directly from `node` in this incarnation. It answers a probe under way and
  // puts off a death that is due: who talks to us is not dead, though only the node itself can end
  // the suspicion. From an incarnation that is not known, or from one believed dead, it makes us
  // say hello. Cheap: call it per frame.
  void peer_heard(MonoTime now, NodeId node, Incarnation incarnation);
  // A lost connection to `node` was redialled and refused at once: its process is gone, or nobody
  // listens there. Others are asked at once; if none reaches it, its suspicion is short
  // (Profile::refused_suspicion).
  void link_refused(MonoTime now, NodeId node);
  // The member is far away, and has begun a handshake. Its answers need another connection after that.
  void link_connecting(MonoTime now, NodeId node) { shared_.suspicions.put_off(node, now + Millis{15'000}); }
  // Whether a seed or a leaf's store has neither answered nor been logged as silent. Meanwhile the
  // caller reports how long a connection takes.
  bool awaits_first_answer() const { return stores_ ? stores_->awaits_first_answer() : joiner_.awaits_first_answer(); }
  void set_time_to_connect(Nanos time) { shared_.time_to_connect = time; }
  // Somebody says that `node` is at `endpoint`. Says hello there if it is not known as live; of a
  // large cluster a few members do. Somebody of this node's own identity is asked, too.
  void heard_of(MonoTime now, NodeId node, const std::string& endpoint);
  // The caller's loop stood still that long: nobody is to blame for what did not arrive. All
  // deadlines move.
  void held_up(MonoTime now, Nanos duration);

  // This node is reached there from now on, at `about`'s endpoints and hosts. Tells everybody.
  void moved(MonoTime now, const wire::Description& about);

  // The generation that this node states for its store from now on. Also before start().
  void set_generation(MonoTime now, std::uint64_t generation);
  // Another store is known in this generation. A node that states a lower one is refused.
  void know_generation(NodeId store, std::uint64_t generation) { generations_.raise(store, generation); }

  // The stores that have retired or were forgotten.
  void set_retired(std::set<NodeId> stores) { shared_.retired = std::move(stores); }
  const std::set<NodeId>& retired() const { return shared_.retired; }
  void stop_waiting_for_seeds() { ready_ = true; }

  // This node's public statement, at most limits::kAdvertBytes. The same bytes again change
  // nothing.
  void set_advert(MonoTime now, Bytes advert);
  // Tells everybody, once. The caller lingers until the outputs are sent; pings are still answered.
  void leave(MonoTime now);

  std::vector<MemberOutput> take_outputs();
  // What this node's wall time is ahead of the time of inputs. Acks tell it from then on.
  void set_clock(Nanos ahead) { shared_.clock = ahead; }

  // True once this node knows every member that its seeds know, with their adverts; without seeds
  // at once. Does not wait for a seed that was tried and gave no answer while another one did, nor
  // for an advert that nobody gives. Stays true.
  bool ready() const { return stores_ ? stores_->ready() : ready_; }
  // True once this node has compared its view with any member's, seed or not, and has the adverts.
  // Stays true.
  bool has_view() const { return stores_ ? stores_->ready() : has_view_; }

  // This node first, dead and left ones too while they are remembered.
  const std::vector<MemberRecord>& members() const { return shared_.table.all(); }
  // Finds a member or a leaf.
  const MemberRecord* find(NodeId id) const {
    const MemberRecord* member = shared_.table.find(id);
    return member != nullptr ? member : leaves_.find(id);
  }
  // The leaves of this store. members(), live() and view_hash() leave them out.
  LeafTable& leaves() { return leaves_; }
  const LeafTable& leaves() const { return leaves_; }
  bool is_leaf(NodeId id) const { return leaves_.find(id) != nullptr; }
  // Only for a leaf. These inputs take the place of receive() and peer_heard().
  StoreLinks& stores() { return *stores_; }
  // Alive or suspect, this node included.
  std::size_t live() const { return shared_.table.live(); }
  void metrics(MetricList& out) const;
  // Over all that is alive or suspect, with numbers and advert versions: equal for equal views.
  std::uint64_t view_hash() const { return shared_.table.hash(); }
  // Of this node or another; empty if none came yet. Valid until the next input. Kept while the
  // member is known, so one that returns within its incarnation has it at once.
  BytesView advert(NodeId id) const;
  std::uint64_t advert_version(NodeId member) const { return adverts_.version(member); }  // Of advert().
  Numbers numbers() const { return shared_.self().numbers(); }
  bool left() const { return left_; }
  // Who answered last at that seed or owner's endpoint; zero: nobody did.
  NodeId met_at(const std::string& endpoint) const {
    return stores_ ? stores_->seeds().met_at(endpoint) : joiner_.met_at(endpoint);
  }
  std::vector<std::string> silent_seeds() const {
    return stores_ ? stores_->seeds().silent() : joiner_.silent_seeds();
  }
  // Where another process lives under this node's identity; empty if none does. Others deal with
  // the one of the higher incarnation only.
  const std::string& twin() const { return twin_.endpoint(); }

  void invariants() const;  // see core/base/invariant.h

 private:
  // membership_messages.cc
  void on(NodeId from, const wire::Hello& hello);
  void on(NodeId from, const wire::HelloAck& ack);
  void on(NodeId from, const wire::Reject& reject);
  void on(NodeId from, const wire::Ping& ping);
  void on(NodeId from, const wire::Ack& ack);
  void on(NodeId from, const wire::PingRequest& request);
  void on(NodeId from, const wire::Nack& nack);
  void on(NodeId from, const wire::Gossip& gossip);
  void on(NodeId from, const wire::SyncDigest& digest);
  void on(NodeId from, const wire::SyncNeed& need);
  void on(NodeId from, const wire::SyncState& state);
  void on(NodeId from, const wire::Leave& leave);
  void on(NodeId from, const wire::AdvertGet& get);
  void on(NodeId from, const wire::AdvertChunk& chunk);
  void on(NodeId from, const wire::AdvertEdits& edits);
  void advert_came(NodeId node, std::optional<std::uint64_t> version);
  bool lives_here(const std::string& endpoint) const;

  // membership_view.cc
  void learn(const std::vector<wire::Update>& updates);
  void learn(const wire::Update& update);
  bool is_other_generation(const wire::Update& update);
  bool unexpected(const MemberRecord& member, const wire::Update& death) const;
  void learn_of_self(const wire::Update& update);
  void learn_advert(const MemberRecord& member, const wire::Update& update);
  void learn_alive(const MemberRecord& member, const wire::Update& update);
  void learn_state(const MemberRecord& member, const wire::Update& update);
  void join(const wire::Update& update);
  const MemberRecord& add(const LifeRef& life, std::uint64_t refutation, std::uint64_t advert);
  void refute(const Numbers& told);
  void state_advert(std::uint64_t version, Bytes advert);
  void begin_above(Incarnation incarnation);
  void outlive(const Numbers& lived);
  void warn_of_namesake(const MemberRecord& member);
  void set_refused(const MemberRecord& member, bool refused);
  void forget_old();

  void begin(MonoTime now) { shared_.now = now; }
  void describe_self(wire::Description about);
  void finish();
  void gossip_tick();
  void sync_with_somebody();
  void sync_tick();
  void note(LogCode code, std::string text) { shared_.outputs.push_back(Note{code, std::move(text)}); }

  Shared shared_;
  Prober prober_;
  Reminders reminders_;
  Syncer syncer_;
  Adverts adverts_;
  Joiner joiner_;
  Twin twin_;
  Generations generations_;
  LeafTable leaves_{shared_};
  std::unique_ptr<StoreLinks> stores_;  // At a leaf.
  std::vector<std::string> lived_at_;  // endpoints of this life, but the present one
  MonoTime gossip_at_ = kNever;
  MonoTime last_gossip_{};
  MonoTime sync_at_ = kNever;
  MonoTime next_timer_ = kNever;
  Incarnation highest_seen_ = 0;  // of ourselves, told by others
  bool full_ = false;
  bool warned_of_namesake_ = false;
  bool ready_ = false;
  bool compared_ = false;  // its view with another's
  bool has_view_ = false;
  bool left_ = false;
};

}  // namespace headrace
