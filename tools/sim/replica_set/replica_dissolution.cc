// An operator dissolves the set while jobs are added and run.
#include <algorithm>

#include "tools/sim/replica_set/replica_set.h"

namespace headrace::sim {

void ReplicaSet::dissolve() {
  ReplicaHost* asked = primary();
  Result<void> begun = fail(Code::kUnreachable, "the set has no primary");
  if (asked != nullptr && asked->view().phase == replica::Phase::kActive) {
    for (const auto& host : hosts_) host->expect_retirement();
    world_.ledger.dissolution_begins();
    asked->command([&](replica::Replica& replica, const Now& now) {
      begun = replica.set_phase(now, replica::Phase::kDissolving, machines_[heir_]->id());
    });
    if (begun) world_.trace.line(world_.events.now(), "the set is being dissolved");
  }
  // The operator repeats the command if the dissolution has failed.
  if (!is_dissolved())
    return world_.events.after(Millis{world_.random.between(10, scenario_.dissolves ? 4000 : 500)},
                               [this] { dissolve(); });
  if (created_ == scenario_.creations) return;
  world_.ledger.retired.insert(node().id());
  hooks_.on_change();
  world_.events.after(Millis{world_.random.between(1, 1500)}, [this] { create(); });
}

bool ReplicaSet::is_dissolved() const {
  return std::ranges::none_of(hosts_,
                              [](const auto& host) { return host->hosted().has_value(); }) &&
         !node().up() && has_retired_;
}

// Some hand-overs have so little time that they fail without a fault.
void ReplicaHost::advance_dissolution() {
  if (!has_lease() || !(runs_node() || dissolution_.has_retired())) return;
  const auto heir = dissolution_.advance(machine_.now(), *replica_);
  if (!heir) return;
  const Millis drain{world_.random.between(0, 5000)};
  const Millis timeout{world_.calm || world_.random.chance(0.5) ? 40'000
                                                                : world_.random.between(0, 30)};
  later(Micros{5}, [this, heir, drain, timeout] {
    hand_over(*heir, {world_.events.now() + (timeout < Millis{100} ? timeout : drain), timeout});
  });
}

void ReplicaHost::hand_over(const NodeId& heir, call::HandOverSteps steps) {
  const call::HandOver retire{steps.next(world_.events.now()), heir.hex(), true};
  node_.request(retire, [this, heir, steps, closed = closed_](const Result<Answer>& answer) {
    if (closed != closed_) return;
    Headway headway;
    const bool goes_on = answer && call::from_bytes(std::get<Bytes>(*answer), headway);
    if (goes_on && headway.awaited.empty()) {
      return later(Millis{1}, [this] {
        close_node();
        wake();
      });
    }
    auto next = steps;
    if (!goes_on || next.has_timed_out(world_.events.now(), headway))
      return later(Micros{5}, [this] { give_up_hand_over(); });
    later(call::HandOverSteps::kAskEvery, [this, heir, next] { hand_over(heir, next); });
  });
}

void ReplicaHost::give_up_hand_over() {
  tell("gives up the dissolution");
  hooks_.count("dissolutions that failed");
  const call::HandOver stay{call::HandOver::Step::kStay};
  node_.request(stay, [this, closed = closed_](const Result<Answer>&) {
    if (closed != closed_) return;
    dissolution_.on_failed();
    wake();
  });
}

void ReplicaHost::later(Nanos delay, std::function<void()> what) {
  world_.events.after(delay, [this, closed = closed_, what = std::move(what)] {
    if (closed == closed_) what();
  });
}

}  // namespace headrace::sim
