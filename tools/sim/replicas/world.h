// World: the hosts of one replica set, their network and their workload, all chosen by one seed.
#pragma once

#include <array>
#include <deque>
#include <map>

#include "tools/sim/replicas/host.h"

namespace headrace::sim::raft {

class World final : public Surroundings {
 public:
  // One direction between two hosts. Outside a storm, each lane keeps its order.
  struct Link {
    MonoTime cut_until{};
    MonoTime held_until{};       // Messages arrive afterwards.
    MonoTime data_held_until{};  // The same for the data lane alone.
    MonoTime data_cut_until{};   // As if a firewall blocked the data port.
    MonoTime large_cut_until{};  // As if the MTU were wrong.
    std::array<MonoTime, 2> last_arrival{};
  };

  explicit World(Stage& stage);

  std::deque<Host>& hosts() { return hosts_; }
  Host& host(const NodeId& id) { return hosts_.at(id.low()); }
  Link& link(const Host& from, const Host& to) { return links_[{from.id().low(), to.id().low()}]; }
  const replica::Options& sizes() const { return sizes_; }
  // These three are about the latest generation.
  Ledger& ledger() { return ledgers_.rbegin()->second; }
  Host* lease_holder();
  std::optional<Host::Standing> standing(const Host& host);
  // Whether some host would win an election if all hosts were up and connected.
  bool has_quorum();
  void recover(Host& host);
  void end_faults();

  Ledger& ledger(std::uint64_t generation) override { return ledgers_.at(generation); }
  void send(const Host& from, Send send) override;
  void on_leased_turn(const Host& host) override;
  void on_moment(Host& host, Moment moment) override {
    if (watcher) watcher(host, moment);
  }

  MonoTime storm_until{};  // Until then, messages are lost, late, repeated and reordered.
  bool working = true;
  std::function<void(Host&, Moment)> watcher;

 private:
  void work();
  Host* receiver(const NodeId& id);
  WriteBatch make_batch();

  Stage& stage_;
  replica::Options sizes_;
  Nanos latency_, work_every_;
  double storm_share_;
  std::deque<Host> hosts_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Link> links_;
  std::map<std::uint64_t, Ledger> ledgers_;
};

}  // namespace headrace::sim::raft
