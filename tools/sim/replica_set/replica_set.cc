#include "tools/sim/replica_set/replica_set.h"

#include <algorithm>
#include <utility>

namespace headrace::sim {

ReplicaSet::ReplicaSet(const Surroundings& world, const Scenario& scenario,
                       const std::vector<std::unique_ptr<Machine>>& machines, Hooks hooks)
    : world_(world), scenario_(scenario), machines_(machines), hooks_(std::move(hooks)) {
  for (MachineNumber at = 1; at < scenario_.owners; ++at) {
    ReplicaHost::Hooks its{.crash = [this, at](bool power) { hooks_.crash(at, power); },
                           .before_open = [this, at] { on_open(*hosts_[at - 1]); },
                           .closed = [this](bool power) { on_closed(power); },
                           .found_retired = [this] { has_retired_ = true; },
                           .count = [this](const std::string& what) { ++seen_[what]; }};
    hosts_.push_back(std::make_unique<ReplicaHost>(world_, *machines_[at], node(), std::move(its)));
  }
}

MachineNumber ReplicaSet::site_of(MachineNumber number) const {
  if (number != 0) return number;
  return node().host() != nullptr ? node().host()->plan().number : 1;
}

ReplicaHost& ReplicaSet::host_of(const replica::Member& member) const {
  return *hosts_.at(world_.ledger.machine_of(member.host) - 1);
}

ReplicaHost* ReplicaSet::primary() const {
  for (const auto& host : hosts_) {
    if (host->runs_node() && host->is_running() && host->has_lease() && !host->view().changing)
      return host.get();
  }
  return nullptr;
}

bool ReplicaSet::is_whole() const {
  if (primary() == nullptr) return false;
  const replica::Config& config = primary()->replica()->context().config();
  return std::ranges::all_of(hosts_, [&](const auto& host) {
    const replica::Member* member = config.find(host->machine().id());
    if (member == nullptr) return !host->hosted() && !host->store();
    return member->voter && host->holds(*member) && host->hosted();
  });
}

bool ReplicaSet::run_until(const std::function<bool()>& holds) {
  const MonoTime latest = world_.events.now() + std::chrono::minutes{3};
  while (!holds() && world_.events.now() < latest)
    world_.events.run_until(world_.events.now() + Millis{130});
  return holds();
}

// --- The course of a run.

void ReplicaSet::form() {
  world_.events.run_until(world_.events.now() + Millis{400});
  if (scenario_.creations > 0) return watch();
  std::vector<replica::Member> first;
  const auto count = world_.random.between(scenario_.least_hosts, scenario_.most_hosts);
  for (MachineNumber at = 1; at <= count; ++at)
    first.push_back({machines_[at]->id(), "m" + std::to_string(at)});
  hosts_.front()->found(std::move(first));
  HEADRACE_CHECK(run_until([this] { return is_whole(); }));
  world_.events.run_until(world_.events.now() + std::chrono::seconds{2});
  watch();
}

void ReplicaSet::plan() {
  sometimes(scenario_.lost_replicas, [this] { return lose_a_replica(); });
  sometimes(scenario_.member_changes, [this] { return change_members(); });
  sometimes(scenario_.promotions, [this] { return promote(); });
  if (scenario_.creations > 0) {
    world_.events.after(Millis{world_.random.between(500, 4000)}, [this] { create(); });
  }
  if (!scenario_.dissolves) return;
  const auto span = Millis{scenario_.span}.count();
  world_.events.after(Millis{world_.random.between(span / 4, span * 3 / 4)},
                      [this] { dissolve(); });
}

void ReplicaSet::settle() {
  if (scenario_.dissolves) {
    if (run_until([this] { return is_dissolved(); })) return;
    return world_.ledger.broken(Check::kSetServes, "the set is not dissolved after minutes");
  }
  if (run_until([this] { return created_ == scenario_.creations && is_whole(); })) return;
  world_.ledger.broken(Check::kSetServes, "the set is not whole after minutes without faults");
}

// --- The set's node.

void ReplicaSet::on_open(const ReplicaHost& host) {
  world_.ledger.evaluated({Check::kOnePrimary});
  if (!std::exchange(has_opened_, true)) {
    if (scenario_.creations > 0) on_first_open();
  } else {
    ++seen_[node().host() == &host.machine() ? "reopenings" : "failovers"];
  }
  for (const auto& other : hosts_) {
    if (other->runs_node() && other->has_lease())
      world_.ledger.broken(Check::kOnePrimary, "the set's node opens while it runs elsewhere");
    // The node of a paused host would find its lease gone, and end without another turn.
    if (other.get() != &host) other->close_node(true);
  }
  seconds_unserved_ = 0;
  seconds_unheld_.clear();
}

// Closed sockets refuse connections, but a machine without power says nothing.
void ReplicaSet::on_closed(bool power) {
  has_retired_ |= has_retired(node());
  if (power) return;
  const MachineNumber site = site_of(0);
  for (MachineNumber other = 1; other < machines_.size(); ++other) {
    if (!world_.network.reaches(other, site) || world_.random.chance(0.2)) continue;
    world_.events.after(Millis{world_.random.between(1, 200)}, [this, other] {
      if (!node().up()) machines_[other]->refused(node().id());
    });
  }
}

// --- Faults and operators.

void ReplicaSet::sometimes(unsigned times, const std::function<bool()>& attempt) {
  for (unsigned i = 0; i < times; ++i) {
    world_.events.after(Millis{world_.random.between(1, Millis{scenario_.span}.count())},
                        [this, attempt] { try_until_done(attempt); });
  }
}

void ReplicaSet::try_until_done(const std::function<bool()>& attempt) {
  if (world_.calm || attempt()) return;
  world_.events.after(Millis{world_.random.between(100, 1500)},
                      [this, attempt] { try_until_done(attempt); });
}

// A majority of the voters always keeps its replicas.
bool ReplicaSet::lose_a_replica() {
  ReplicaHost& victim = world_.random.chance(0.4) ? *hosts_[site_of(0) - 1] : some_host();
  if (primary() == nullptr || !victim.store()) return false;
  const auto keeps = [&](const replica::Member& member) {
    return &host_of(member) != &victim && host_of(member).holds(member);
  };
  replica::Config config = primary()->replica()->context().config();
  if (!config.has_quorum(keeps)) return false;
  // A learner's last answer may still be on its way, and then makes the learner a voter.
  for (replica::Member& member : config.members) member.voter |= &host_of(member) == &victim;
  if (!config.has_quorum(keeps)) return false;
  victim.crash(true);
  victim.lose_replica();
  ++seen_["replicas lost"];
  return true;
}

// An operator removes no host while the replica of another one is being rebuilt.
bool ReplicaSet::change_members() {
  ReplicaHost* asked = primary();
  if (asked == nullptr) return false;
  const Machine& chosen =
      leaving_ != nullptr ? *std::exchange(leaving_, nullptr) : some_host().machine();
  const MachineNumber number = chosen.plan().number;
  const replica::Config config = asked->replica()->context().config();
  const bool adds = config.find(chosen.id()) == nullptr;
  const auto is_sound = [&](const replica::Member& member) {
    return member.host == chosen.id() || (member.voter && host_of(member).holds(member));
  };
  const bool may_remove = number > last_permanent(scenario_) &&
                          config.members.size() > scenario_.least_hosts &&
                          std::ranges::all_of(config.members, is_sound);
  if (!adds && !may_remove) return false;
  Result<void> done;
  asked->command([&](replica::Replica& replica, const Now& now) {
    done = adds ? replica.add(now, chosen.id(), "m" + std::to_string(number))
                : replica.remove(now, chosen.id());
  });
  if (!done && !adds && done.error().code == Code::kFull) leaving_ = &chosen;
  if (!done) return false;
  world_.trace.line(world_.events.now(),
                    "m" + std::to_string(number) + (adds ? " is added" : " is removed"));
  ++seen_[adds ? "hosts added" : "hosts removed"];
  return true;
}

bool ReplicaSet::promote() {
  ReplicaHost* asked = primary();
  const ReplicaHost& chosen = some_host();
  if (asked == nullptr || asked == &chosen) return false;
  Result<void> done;
  asked->command([&](replica::Replica& replica, const Now& now) {
    done = replica.transfer(now, chosen.machine().id());
  });
  if (done) ++seen_["promotions"];
  return done.has_value();
}

}  // namespace headrace::sim
