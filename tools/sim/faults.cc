// What happens to a simulated world.
#include <algorithm>

#include "tools/sim/clients/client_programs.h"
#include "tools/sim/replica_set/replica_set.h"
#include "tools/sim/workloads/schedule_programs.h"
#include "tools/sim/world.h"

namespace headrace::sim {

MachineNumber World::some(MachineNumber from, MachineNumber to) {
  return static_cast<MachineNumber>(random_.between(from, to));
}

MachineNumber World::site_of(MachineNumber number) const { return set_ ? set_->site_of(number) : number; }

void World::plan_faults() {
  const auto plan = [this](unsigned times, auto what) {
    for (unsigned i = 0; i < times; ++i) {
      events_.at(moment(), [this, what] {
        if (!calm_) what();
      });
    }
  };
  const auto last = scenario_.nodes - 1;
  plan(scenario_.consumer_kills, [this, last] { end(some(scenario_.owners, last), false); });
  plan(scenario_.owner_kills, [this] { end(some(0, scenario_.owners - 1), false); });
  plan(scenario_.power_cuts, [this] { end(some(0, scenario_.owners - 1), true); });
  plan(scenario_.cuts, [this] { cut(); });
  plan(scenario_.pauses, [this] { pause(); });
  plan(scenario_.clock_jumps, [this, last] { jump_clock(site_of(some(0, last))); });
  // The last one stays, so that there is somebody to take over.
  plan(scenario_.hand_backs, [this, last] { hand_back(some(scenario_.owners, last - 1)); });
  constexpr unsigned kBrokenConnections = 8;
  if (has_leaves() && !scenario_.exact) plan(kBrokenConnections, [this] { leaf_connections_.break_one(); });
  retry_adds();
}

// Programs do not wait for the calm to add again.
void World::retry_adds() {
  add_again();
  if (calm_) return;
  events_.after(Millis{random_.between(200, 3000)}, [this] { retry_adds(); });
}

// Whoever was connected to a killed process is refused when he dials again; a machine without power
// says nothing. Nobody dials a leaf.
void World::end(MachineNumber number, bool power) {
  number = site_of(number);
  Machine& victim = machine(number);
  if (!victim.up() || gone_[number]) return;
  if (power)
    victim.lose_power();
  else
    victim.kill();
  if (clients_ && !power) clients_->on_killed(number);
  for (MachineNumber other = 0; other < machines_.size() && !power && !leaves_[number]; ++other) {
    if (other == number || !network_.reaches(other, number) || random_.chance(0.2)) continue;
    events_.after(Millis{random_.between(1, 200)}, [this, other, number] {
      if (!machine(number).up()) machine(other).refused(machine(number).id());
    });
  }
  const Millis down{random_.chance(0.7) ? random_.between(10, 3000)
                                        : random_.between(3000, 45'000)};
  ledger_.absence(events_.now(), events_.now() + down);
  events_.after(down, [this, number] {
    if (!machine(number).up() && !gone_[number]) machine(number).start();
  });
}

void World::jump_clock(MachineNumber number) {
  const Millis by{random_.between(-60'000, 60'000)};
  trace_.detail(events_.now(), "the clock of m" + std::to_string(number) + " jumps by " + std::to_string(by.count()) + " ms");
  if (schedules_) schedules_->clock_jumps(number);
  if (schedules_ && set_) schedules_->clock_jumps(0);
  machine(number).set_clock(by);
}

// One machine from all, two halves, or one direction between two.
void World::cut() {
  std::vector<std::pair<MachineNumber, MachineNumber>> ways;
  const auto kind = random_.below(3);
  const auto all = static_cast<MachineNumber>(machines_.size());
  if (kind == 2) {
    const auto from = site_of(some(0, all - 1)), to = site_of(some(0, all - 1));
    if (from != to) ways.emplace_back(from, to);
  } else {
    const auto alone = site_of(some(0, all - 1));
    std::vector<bool> there(all);
    for (MachineNumber i = 0; i < all; ++i) there[i] = kind == 0 ? i == alone : random_.chance(0.5);
    for (MachineNumber i = 0; i < all; ++i) {
      for (MachineNumber j = 0; j < all; ++j) {
        if (there[i] != there[j]) ways.emplace_back(i, j);
      }
    }
  }
  trace_.line(events_.now(), "the network is cut in " + std::to_string(ways.size()) + " ways");
  for (const auto& [from, to] : ways) {
    network_.cut(from, to);
    ledger_.out_of_touch(from);
    ledger_.out_of_touch(to);
  }
  const Millis time{random_.chance(0.5) ? random_.between(50, 4000)
                                        : random_.between(4000, 50'000)};
  ledger_.disturbed_until = std::max<MonoTime>(ledger_.disturbed_until, events_.now() + time);
  ledger_.absence(events_.now(), events_.now() + time);
  events_.after(time, [this, ways] {
    for (const auto& [from, to] : ways) network_.heal(from, to);
  });
}

void World::pause() {
  const auto among = scenario_.workers_pause ? scenario_.nodes : scenario_.owners;
  const auto number = site_of(some(0, among - 1));
  machine(number).pause();
  const Millis time{random_.chance(0.6) ? random_.between(20, 3000)
                                        : random_.between(3000, 45'000)};
  ledger_.disturbed_until = std::max<MonoTime>(ledger_.disturbed_until, events_.now() + time);
  ledger_.absence(events_.now(), events_.now() + time);
  events_.after(time, [this, number, told = random_.chance(0.7)] { machine(number).resume(told); });
}

void World::hand_back(MachineNumber number) {
  if (!machine(number).up() || !machine(number).consumes() || machine(number).paused()) return;
  machine(number).stop_consuming();
  if (random_.chance(0.3)) return;  // it stays, without handlers
  leave_when_idle(number, events_.now() + std::chrono::seconds{30});
}

void World::leave_when_idle(MachineNumber number, MonoTime at_the_latest) {
  if (!machine(number).up()) return;
  if (machine(number).idle() || events_.now() >= at_the_latest) {
    gone_[number] = true;
    return machine(number).leave();
  }
  events_.after(Millis{100},
                [this, number, at_the_latest] { leave_when_idle(number, at_the_latest); });
}

}  // namespace headrace::sim
