// Faults: strikes the world at random, and at the moments after votes, elections and changes of
// members. It also plays the operator. Each seed uses only some kinds of fault, so that rare
// combinations of those kinds occur often.
#pragma once

#include <vector>

#include "tools/sim/replicas/world.h"

namespace headrace::sim::raft {

class Faults final {
 public:
  Faults(Stage& stage, World& world);

  void stop() { stopped_ = true; }
  // Recovers the set if its quorum is lost permanently. Returns false if no replica is left.
  bool recover_if_needed();
  bool has_disbanded() const { return disbanded_; }
  Host& any_member();
  // One of the faults during which heartbeats still pass.
  void impair_until(Host& host, MonoTime until);
  void spoil_clock(Host& host, MonoTime until);

 private:
  using Kind = void (Faults::*)(Host&);

  void strike_at_random();
  void aim(Host& host, Moment moment);
  Host& any_host();
  // Records the fault, and returns when it ends.
  MonoTime begin(const Host& host, const char* what);
  void restart_later(Host& host, const char* what);
  std::size_t intact_voters(const replica::Config& config, const Host* except);
  bool may_lose(const Host& host);
  Host* best_survivor(std::vector<Host*> survivors);

  void kill(Host& host);
  void cut_power(Host& host);
  void cut_all_power(Host& host);
  void harm_disk(Host& host);
  void trouble_disk(Host& host);
  void pause(Host& host);
  void isolate(Host& host);
  void split(Host& host);
  void trouble_link(Host& host);
  void cut_both_ways(const Host& host, const Host& other, MonoTime until);
  void storm(Host& host);
  void impair(Host& host);
  void change_members(Host& host);
  void change_primary(Host& host);

  Stage& stage_;
  World& world_;
  std::vector<Kind> kinds_;
  Nanos every_;
  std::array<double, 6> aim_{};  // The chance of a strike, by Moment.
  bool reckless_;                // Disks are lost even if the quorum depends on them.
  bool stopped_ = false, disbanded_ = false;
};

}  // namespace headrace::sim::raft
