// ReplicaSet: the replica set of a simulated world, with its operators, the faults that only a set
// meets, and its checkers.
//
// The set's node is machine 0. It has no disk and no address of its own, and runs at the host that
// has the lease. Every other machine with a store can be a host. The first hosts of a set are never
// removed. Owned by a World, which calls form(), plan(), and when faults are over settle() and
// finish().
#pragma once

#include "tools/sim/replica_set/replica_host.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class ReplicaSet final {
 public:
  struct Hooks {
    // Ends the process of a machine, which starts again later.
    std::function<void(MachineNumber at, bool power)> crash;
    std::function<void()> on_change;  // With `creations`: a set is created, opens or is dissolved.
  };
  // Machines 1 to this one stay hosts.
  static MachineNumber last_permanent(const Scenario& scenario) {
    return std::min(scenario.least_hosts, 2U);
  }

  ReplicaSet(const Surroundings& world, const Scenario& scenario,
             const std::vector<std::unique_ptr<Machine>>& machines, Hooks hooks);

  void form();  // Runs until the set's node is open and all first hosts use it.
  void plan();
  void settle();  // Runs until all members are voters and all other machines have left the set.
  void finish();
  // For machine 0, the host at which the set's node runs or last ran. Otherwise `number` itself.
  MachineNumber site_of(MachineNumber number) const;
  const std::map<std::string, std::uint64_t>& seen() const { return seen_; }

 private:
  Machine& node() const { return *machines_.front(); }
  ReplicaHost& some_host() const { return *hosts_[world_.random.below(hosts_.size())]; }
  ReplicaHost& host_of(const replica::Member& member) const;
  ReplicaHost* primary() const;  // Null unless the set's node runs and no change is in progress.
  bool is_whole() const;
  bool run_until(const std::function<bool()>& holds);

  // replica_set.cc
  void on_open(const ReplicaHost& host);
  void on_closed(bool power);
  void sometimes(unsigned times, const std::function<bool()>& attempt);
  void try_until_done(const std::function<bool()>& attempt);
  bool lose_a_replica();
  bool change_members();
  bool promote();

  // replica_creations.cc
  void create();
  void on_first_open();

  // replica_dissolution.cc
  void dissolve();  // Goes on until the set is gone.
  bool is_dissolved() const;

  // replica_checks.cc
  void watch();
  bool has_quorum() const;
  void check_service();
  void check_workers();
  std::string difference() const;

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const Hooks hooks_;
  std::vector<std::unique_ptr<ReplicaHost>> hosts_;  // The first host is machine 1.
  std::map<std::string, std::uint64_t> seen_;
  const Machine* leaving_ = nullptr;  // The operator has to repeat the request to remove this host.

  unsigned created_ = 0;
  MachineNumber heir_ = 1;
  bool has_opened_ = false;
  bool has_retired_ = false;  // The last host of the set's node may lose this with its power.
  unsigned seconds_unserved_ = 0;
  // For each stored dispatch, how long no worker has held the job.
  std::map<wire::Token, unsigned> seconds_unheld_;
};

}  // namespace headrace::sim
