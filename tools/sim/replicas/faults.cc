#include "tools/sim/replicas/faults.h"

#include "core/replica/survival.h"

namespace headrace::sim::raft {

using replica::Replica;

Faults::Faults(Stage& stage, World& world)
    : stage_(stage),
      world_(world),
      every_(stage.one_of({Millis{500}, Millis{1'500}, Millis{4'000}})),
      reckless_(stage.random.chance(0.25)) {
  const double share = stage.one_of({0.25, 0.5, 1.0});
  while (kinds_.empty()) {
    for (const Kind kind : {&Faults::kill, &Faults::cut_power, &Faults::cut_all_power,
                            &Faults::harm_disk, &Faults::trouble_disk, &Faults::pause,
                            &Faults::isolate, &Faults::split, &Faults::trouble_link, &Faults::storm,
                            &Faults::change_members, &Faults::change_primary, &Faults::impair}) {
      if (stage.random.chance(share)) kinds_.insert(kinds_.end(), 1 + stage.random.below(3), kind);
    }
  }
  for (double& chance : aim_) chance = stage.one_of({0.0, 0.2, 0.7});
  aim_.at(static_cast<std::size_t>(Moment::kAcknowledged)) /= 20;
  if (stage.random.chance(0.2)) {
    // Primaries fall in quick succession, and each leaves entries that the others lack.
    kinds_ = {&Faults::isolate, &Faults::isolate, &Faults::kill};
    if (stage.random.chance(0.5)) kinds_.push_back(&Faults::change_members);
    aim_ = {0, 0.5, 0.5, 0.8, 0.1, 0};
    every_ = Millis{6'000};
  }
  world.watcher = [this](Host& host, Moment moment) { aim(host, moment); };
  stage.after(stage.between({}, Millis{3'000}), [this] { strike_at_random(); });
}

void Faults::strike_at_random() {
  if (stopped_) return;
  stage_.after(stage_.between({}, 2 * every_), [this] { strike_at_random(); });
  any_host().back_up();
  best_survivor({&any_member(), &any_member()});  // Its check holds for any hosts at any time.
  if (reckless_ && stage_.random.chance(0.3)) recover_if_needed();
  Host* primary = world_.lease_holder();
  Host& host = primary != nullptr && stage_.random.chance(0.4) ? *primary : any_member();
  (this->*kinds_[stage_.random.below(kinds_.size())])(host);
}

void Faults::aim(Host& host, Moment moment) {
  if (stopped_ || !stage_.random.chance(aim_.at(static_cast<std::size_t>(moment)))) return;
  stage_.after(stage_.random.chance(0.4) ? Nanos{} : stage_.up_to(Millis{200}), [this, &host] {
    if (!stopped_) (this->*kinds_[stage_.random.below(kinds_.size())])(host);
  });
}

Host& Faults::any_host() { return world_.hosts()[stage_.random.below(world_.hosts().size())]; }

Host& Faults::any_member() {
  const auto& members = world_.ledger().config().members;
  return world_.host(members[stage_.random.below(members.size())].host);
}

MonoTime Faults::begin(const Host& host, const char* what) {
  const auto most = stage_.one_of(
      {Millis{50}, Millis{1'000}, Millis{4'000}, Millis{7'000}, Millis{7'000}, Millis{16'000}});
  const Nanos span = stage_.between(most / 2, most);
  stage_.record(host.name(), what, std::to_string(span / Millis{1}) + " ms");
  return stage_.now() + span;
}

// --- Processes and disks.

void Faults::restart_later(Host& host, const char* what) {
  stage_.at(begin(host, what), [&host] { host.start(); });
}

void Faults::kill(Host& host) {
  host.stop();
  restart_later(host, "kill");
}

void Faults::cut_power(Host& host) {
  host.cut_power();
  restart_later(host, "power loss");
}

void Faults::cut_all_power(Host& host) {
  if (stage_.random.chance(0.7)) return cut_power(host);
  for (Host& each : world_.hosts()) cut_power(each);
}

std::size_t Faults::intact_voters(const replica::Config& config, const Host* except) {
  return static_cast<std::size_t>(std::ranges::count_if(world_.hosts(), [&](const Host& host) {
    const auto standing = &host == except || host.is_harmed() ? std::nullopt : host.standing();
    return standing && config.is_voter(host.id(), standing->id);
  }));
}

bool Faults::may_lose(const Host& host) {
  const replica::Config& config = world_.ledger().config();
  if (reckless_) return intact_voters(config, &host) > 0;
  // A learner may become a voter at any time, and so may the members of an uncommitted Config.
  const auto keeps_quorum = [&](const replica::Config& one) {
    return 2 * intact_voters(one, &host) > one.members.size();
  };
  return keeps_quorum(config) && std::ranges::all_of(world_.hosts(), [&](const Host& other) {
           const auto standing = other.standing();
           return !standing || standing->last.index < world_.ledger().committed() ||
                  keeps_quorum(standing->config);
         });
}

void Faults::harm_disk(Host& host) {
  if (!may_lose(host)) return;
  switch (stage_.random.below(4)) {
    case 0: host.restore(false); return restart_later(host, "restored disk");
    case 1: host.damage_log(); return stage_.record(host.name(), "damaged log");
    default: host.lose_disk(stage_.random.chance(0.5)); return restart_later(host, "lost disk");
  }
}

void Faults::trouble_disk(Host& host) {
  switch (stage_.random.below(4)) {
    case 0: host.condition.slow_until = begin(host, "slow disk"); break;
    case 1: host.condition.hung_until = begin(host, "hung disk"); break;
    case 2: host.condition.full_until = begin(host, "full disk"); break;
    default: host.fail_next_write();
  }
}

void Faults::pause(Host& host) { host.condition.paused_until = begin(host, "pause"); }

// --- The network.

void Faults::isolate(Host& host) {
  const auto ways = stage_.one_of({1U, 2U, 3U, 3U});
  const MonoTime until = begin(host, ways == 3 ? "isolation" : "one-way isolation");
  for (const Host& other : world_.hosts()) {
    if ((ways & 1U) != 0) world_.link(host, other).cut_until = until;
    if ((ways & 2U) != 0) world_.link(other, host).cut_until = until;
  }
}

void Faults::split(Host& host) {
  const Host& partner = any_member();
  const MonoTime until = begin(host, "partition");
  for (const Host& other : world_.hosts()) {
    if (&other == &host || &other == &partner) continue;
    for (const Host* inside : {static_cast<const Host*>(&host), &partner})
      world_.link(*inside, other).cut_until = world_.link(other, *inside).cut_until = until;
  }
}

void Faults::trouble_link(Host& host) {
  const Host& other = any_member();
  World::Link& link =
      stage_.random.chance(0.6) ? world_.link(host, other) : world_.link(other, host);
  switch (stage_.random.below(4)) {
    case 2: cut_both_ways(host, other, begin(host, "cut")); break;
    case 0: link.cut_until = begin(host, "one-way cut"); break;
    case 1: link.held_until = begin(host, "stalled link"); break;
    default: link.data_held_until = begin(host, "stalled data lane");
  }
}

void Faults::storm(Host& host) { world_.storm_until = begin(host, "storm"); }

// --- Partial failures, during which heartbeats still pass.

void Faults::impair(Host& host) { impair_until(host, begin(host, "partial failure")); }

void Faults::impair_until(Host& host, MonoTime until) {
  const auto cut = [&](MonoTime World::Link::*how, const char* what) {
    stage_.record(host.name(), what);
    const bool outward = stage_.random.chance(0.5);
    const Host* only = stage_.random.chance(0.4) ? &any_member() : nullptr;
    for (const Host& other : world_.hosts()) {
      if (only != nullptr && only != &other) continue;
      (outward ? world_.link(host, other) : world_.link(other, host)).*how = until;
    }
  };
  switch (stage_.random.below(6)) {
    case 0: return cut(&World::Link::data_cut_until, "blocked data lane");
    case 1: return cut(&World::Link::large_cut_until, "dropped large frames");
    case 2: host.condition.hung_until = until; return stage_.record(host.name(), "hung disk");
    case 3: host.condition.full_until = until; return stage_.record(host.name(), "full disk");
    case 4: return cut_both_ways(host, any_member(), until);
    default: return spoil_clock(host, until);
  }
}

void Faults::cut_both_ways(const Host& host, const Host& other, MonoTime until) {
  world_.link(host, other).cut_until = world_.link(other, host).cut_until = until;
}

void Faults::spoil_clock(Host& host, MonoTime until) {
  using std::chrono::hours;
  host.condition.clock_wrong_until = until;
  host.condition.clock_error = stage_.one_of({hours{1}, hours{-1}, hours{960}, hours{-500'000}});
  stage_.record(host.name(), "wrong clock");
}

// --- The operator.

void Faults::change_members(Host& /*host*/) {
  Host* primary = world_.lease_holder();
  if (primary == nullptr) return;
  // A removal needs a second request. All second requests come together, so that changes collide.
  const Nanos pause = stage_.up_to(Millis{300});
  for (auto left = stage_.one_of({1, 1, 2, 3}); left > 0; --left) {
    const Host& other = any_host();
    const bool adds = world_.ledger().config().find(other.id()) == nullptr;
    const auto request = [this, primary, &other, adds](Replica& replica, const Now& now) {
      const replica::Config config = replica.context().config();
      if (stopped_ || adds != (config.find(other.id()) == nullptr)) return;
      if (adds) {
        if (replica.add(now, other.id(), other.name()))
          stage_.record(primary->name(), "add", other.name());
      } else if (reckless_ || intact_voters(config, nullptr) == config.members.size()) {
        if (replica.remove(now, other.id())) stage_.record(primary->name(), "remove", other.name());
      }
    };
    if (!adds) primary->input(request);
    stage_.after(pause, [primary, request] { primary->input(request); });
  }
}

void Faults::change_primary(Host& /*host*/) {
  Host* primary = world_.lease_holder();
  if (primary == nullptr) return;
  primary->input([this, primary](Replica& replica, const Now& now) {
    if (stage_.random.chance(0.02)) {
      disbanded_ = replica.disband(now).has_value() || disbanded_;
      stage_.record(primary->name(), "disband");
    } else if (stage_.random.chance(0.3)) {
      replica.step_down(now, "the operator asks for it");
      stage_.record(primary->name(), "step down");
    } else if (replica.transfer(now, stage_.random.chance(0.5) ? any_member().id() : NodeId{})) {
      stage_.record(primary->name(), "transfer");
    }
  });
}

bool Faults::recover_if_needed() {
  if (disbanded_ || world_.lease_holder() != nullptr || world_.has_quorum()) return true;
  require(reckless_, "The set keeps its quorum if only a minority of the disks is lost.");
  std::vector<Host*> survivors;
  for (Host& host : world_.hosts()) {
    if (world_.standing(host)) survivors.push_back(&host);
  }
  if (survivors.empty()) return false;
  // The operator may also name a host.
  Host* chosen = stage_.random.chance(0.3) ? survivors[stage_.random.below(survivors.size())]
                                           : best_survivor(survivors);
  if (chosen != nullptr) world_.recover(*chosen);
  return true;
}

// Chooses as `headrace replicas recover` does, among the survivors that are running.
Host* Faults::best_survivor(std::vector<Host*> survivors) {
  std::erase_if(survivors, [this](const Host* host) {
    return host->replica() == nullptr || !world_.standing(*host) ||
           !replica::is_intact(host->replica()->view());
  });
  std::vector<call::ReplicaView> views;
  std::vector<const call::ReplicaView*> pointers;
  views.reserve(survivors.size());
  pointers.reserve(survivors.size());
  for (const Host* host : survivors)
    pointers.push_back(&views.emplace_back(host->replica()->view()));
  const call::ReplicaView* best = replica::most_recent_log(pointers);
  if (best == nullptr) return nullptr;
  Host* chosen = survivors[static_cast<std::size_t>(best - views.data())];
  const auto kept_by = [this](const Host* host) {
    return world_.ledger().last_acknowledged_in(host->replica()->context().log);
  };
  for (const Host* host : survivors) {
    require(kept_by(chosen) >= kept_by(host),
            "A recovery keeps every acknowledged entry that a survivor has.");
  }
  return chosen;
}

}  // namespace headrace::sim::raft
