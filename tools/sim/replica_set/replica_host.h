// ReplicaHost: the replica of one simulated machine. Like nodes/replica in a real node, it drives a
// real Replica, and runs the set's node while that Replica has the lease.
//
// Owned by a ReplicaSet. The set's node is one Machine for all hosts.
#pragma once

#include "core/call/hand_over_steps.h"
#include "core/replica/dissolution.h"
#include "core/replica/replica.h"
#include "tools/sim/replica_set/replica_disk.h"

namespace headrace::sim {

class ReplicaHost final : public HostedReplica, public SetNodeHost {
 public:
  struct Hooks {
    std::function<void(bool power)> crash;   // Ends the host's process, which starts again later.
    std::function<void()> before_open;       // The set's node is about to open here.
    std::function<void(bool power)> closed;  // The set's node has ended here.
    // The primary's replica says that the set's node has retired. The node may have closed before that
    // entry was committed.
    std::function<void()> found_retired;
    std::function<void(const std::string& what)> count;
  };

  ReplicaHost(const Surroundings& world, Machine& machine, Machine& node, Hooks hooks);

  // Makes this host the first one of a new set.
  void found(std::vector<replica::Member> hosts);
  // The process must be down.
  void lose_replica();
  void forget_set();  // Deletes all that is left of a dissolved set.
  // Ends the set's node, if that runs here.
  void close_node(bool power = false);
  void expect_retirement(bool expects = true) { may_retire_ = expects; }
  // Gives an operator's command to the Replica.
  void command(const std::function<void(replica::Replica& replica, const Now& now)>& what);

  Machine& machine() const { return machine_; }
  bool is_running() const { return machine_.up() && !machine_.paused(); }
  bool runs_node() const { return node_.up() && node_.host() == &machine_; }
  // Whether the disk holds the replica that `member` names.
  bool holds(const replica::Member& member) const { return disk_.store() && id_ == member.replica; }
  const replica::Replica* replica() const { return replica_.get(); }  // May be null.
  const std::shared_ptr<MemoryStore>& store() const { return disk_.store(); }

  void receive(const NodeId& from, wire::Reader& in) override;
  call::ReplicaView view() const override;
  Result<void> change(const call::ChangeReplicas& call) override;
  void on_retired(const NodeId& set) override;
  std::optional<HostedSet> hosted() const override;
  void started() override;
  void ended(bool power) override;
  void paused() override;
  void resumed(bool told) override;

  void propose(const Commit& commit) override;
  bool has_lease() const override;
  void crash(bool power) override { hooks_.crash(power); }

 private:
  using Input = std::function<void(replica::Replica& replica, const Now& now)>;
  // The incarnation that is being committed before the set's node opens.
  struct Opening {
    replica::Index index = 0;
    Incarnation incarnation = 0;
  };

  ReplicaDisk::Reports reports();
  void open_replica();
  void close_replica(bool power);
  void input(Input what);
  void wake();
  void turn();
  void on_ending(const replica::Ending& ending);
  void remember(std::optional<replica::Config> config);
  void tend_node();
  void open_node();
  // replica_dissolution.cc
  void advance_dissolution();
  void hand_over(const NodeId& heir, call::HandOverSteps steps);
  void give_up_hand_over();
  // Does nothing if the set's node has closed by then.
  void later(Nanos delay, std::function<void()> what);

  void tell(const std::string& what) const;

  Surroundings world_;
  Machine& machine_;
  Machine& node_;
  Hooks hooks_;
  ReplicaDisk disk_;
  const bool fixed_port_;
  std::optional<replica::Config> remembered_;  // A file beside the replica's directory.
  replica::ReplicaId id_;

  std::unique_ptr<replica::Replica> replica_;
  std::vector<Input> inputs_;
  bool turn_due_ = false;
  MonoTime timer_ = kNever;

  replica::Term term_ = 0;  // The term in which the set's node opens or runs here.
  std::optional<Opening> opening_;
  std::deque<std::pair<replica::Index, CommitNumber>> proposed_;
  unsigned opened_ = 0, closed_ = 0;
  replica::Dissolution dissolution_;
  bool may_retire_ = false, has_retired_ = false;  // Both concern the set's node.
  bool room_ = true;                               // As the set's node was last told.
};

}  // namespace headrace::sim
