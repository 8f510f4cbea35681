// An operator creates a set over stores that have jobs, dissolves the set, and creates the next one.
#include <algorithm>

#include "tools/sim/replica_set/replica_set.h"

namespace headrace::sim {

// Each set gets another choice of hosts, so the successor of a set need not be a host of the next.
void ReplicaSet::create() {
  const auto is_free = [](const auto& host) {
    return host->is_running() && host->replica() == nullptr && !host->store();
  };
  if (!std::ranges::all_of(hosts_, is_free)) {
    for (const auto& host : hosts_) {
      if (host->is_running()) host->forget_set();
    }
    return world_.events.after(Millis{500}, [this] { create(); });
  }
  if (created_++ > 0) node().become_next_set();
  has_retired_ = has_opened_ = false;
  heir_ = some_host().machine().plan().number;
  std::vector<replica::Member> first;
  for (const auto& host : hosts_) {
    host->forget_set();
    host->expect_retirement(false);
    first.push_back({host->machine().id(), "m" + std::to_string(host->machine().plan().number)});
  }
  std::swap(first.front(), first[world_.random.below(first.size())]);
  while (first.size() > scenario_.most_hosts)
    first.erase(first.begin() +
                static_cast<std::ptrdiff_t>(1 + world_.random.below(first.size() - 1)));
  world_.trace.line(world_.events.now(), "set " + std::to_string(created_) + " is being created");
  ++seen_["sets created"];
  hooks_.on_change();
  ReplicaHost& founder = host_of(first.front());
  founder.found(std::move(first));
}

// The hosts deliver their jobs within moments, so most crashes must strike right then.
void ReplicaSet::on_first_open() {
  hooks_.on_change();
  if (!world_.calm && world_.random.chance(0.8)) {
    const auto victim = some_host().machine().plan().number;
    world_.events.after(Millis{world_.random.between(0, 500)},
                        [this, victim] { hooks_.crash(victim, world_.random.chance(0.3)); });
  }
  if (created_ == scenario_.creations) return;
  const Millis lifetime{world_.random.between(0, world_.random.chance(0.3) ? 300 : 6000)};
  world_.events.after(lifetime, [this] {
    hooks_.on_change();
    dissolve();
  });
}

void ReplicaHost::forget_set() {
  close_replica(false);
  disk_.replace(nullptr);
  remember({});
  has_retired_ = false;
}

}  // namespace headrace::sim
