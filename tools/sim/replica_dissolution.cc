// ReplicaSet: an operator dissolves the set while jobs are added and run. Machine 1 inherits.
#include <algorithm>

#include "tools/sim/replica_set.h"

namespace headrace::sim {

void ReplicaSet::dissolve() {
  ReplicaHost* asked = primary();
  Result<void> begun = fail(Code::kUnreachable, "the set has no primary");
  if (asked != nullptr && asked->view().phase == replica::Phase::kActive) {
    for (const auto& host : hosts_) host->expect_retirement();
    asked->command([&](replica::Replica& replica, const Now& now) {
      begun = replica.set_phase(now, replica::Phase::kDissolving, machines_[1]->id());
    });
    if (begun) world_.trace.line(world_.events.now(), "the set is being dissolved");
  } else if (asked != nullptr) {
    hand_over_at(*asked);
  }
  if (!is_dissolved())
    world_.events.after(Millis{world_.random.between(10, 100)}, [this] { dissolve(); });
}

// As nodes/replica does it, the node closes after its retirement, and then the set disbands.
void ReplicaSet::hand_over_at(ReplicaHost& host) {
  const call::HandOver retire{call::HandOver::Step::kGo, machines_[1]->id().hex(), true};
  node().request(retire, [this, &host](const Result<Answer>& answer) {
    Headway headway;
    if (!answer || !call::from_bytes(std::get<Bytes>(*answer), headway)) return;
    if (headway.awaited.empty()) world_.events.after(Millis{1}, [&host] { host.close_node(); });
  });
}

bool ReplicaSet::is_dissolved() const {
  return std::ranges::none_of(hosts_,
                              [](const auto& host) { return host->hosted().has_value(); }) &&
         !node().up() && node().has_retired();
}

}  // namespace headrace::sim
