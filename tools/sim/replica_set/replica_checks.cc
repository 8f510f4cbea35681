// ReplicaSet: the checks that only a replica set needs. The ledgers check all the rest.
#include <algorithm>

#include "tools/sim/replica_set/replica_set.h"

namespace headrace::sim {
namespace {

constexpr unsigned kServesWithinSeconds = 20;
constexpr unsigned kRequeuedWithinSeconds = 40;  // The default lease of a job is 30 s.

bool holds_no_job(const Machine& worker) {
  return !worker.up() || std::ranges::all_of(worker.peer()->intake().loads(),
                                             [](const auto& load) { return load.held == 0; });
}

std::map<Bytes, Bytes> replicated_rows(MemoryStore& store) {
  std::map<Bytes, Bytes> rows;
  const auto snapshot = store.snapshot();
  const auto cursor = snapshot.value()->cursor();
  for (cursor->seek({}); cursor->valid(); cursor->next()) {
    if (keys::in_space(cursor->key(), keys::Space::kReplica)) break;
    rows.emplace(cursor->key(), cursor->value());
  }
  return rows;
}

}  // namespace

void ReplicaSet::watch() {
  const bool is_gone = scenario_.has_dissolutions() && (has_retired_ || has_retired(node()));
  if (is_gone && scenario_.dissolves) return;
  if (has_opened_ && !is_gone) {
    check_service();
    check_workers();
  }
  world_.events.after(std::chrono::seconds{1}, [this] { watch(); });
}

// Whether enough voters run and reach each other, by the Config of each of them.
bool ReplicaSet::has_quorum() const {
  const auto is_fit = [this](const replica::Member& member) {
    const ReplicaHost& host = host_of(member);
    const MachineNumber at = host.machine().plan().number;
    return host.is_running() && host.holds(member) &&
           std::ranges::all_of(hosts_, [&](const auto& other) {
             const MachineNumber there = other->machine().plan().number;
             return !other->is_running() ||
                    (world_.network.reaches(at, there) && world_.network.reaches(there, at));
           });
  };
  bool any = false;
  for (const auto& host : hosts_) {
    if (!host->is_running() || !host->store()) continue;
    if (!host->replica()->context().config().has_quorum(is_fit)) return false;
    any = true;
  }
  return any;
}

void ReplicaSet::check_service() {
  const bool serves = node().up() && !node().paused();
  if (has_quorum()) world_.ledger.evaluated({Check::kSetServes});
  seconds_unserved_ = !serves && has_quorum() ? seconds_unserved_ + 1 : 0;
  if (!serves) ++seen_["seconds without the set's node"];
  if (seconds_unserved_ == kServesWithinSeconds) {
    world_.ledger.broken(Check::kSetServes, "the set has had a quorum for " +
                                                std::to_string(kServesWithinSeconds) +
                                                " s, and its node does not run");
  }
}

void ReplicaSet::check_workers() {
  const auto before = std::exchange(seconds_unheld_, {});
  if (!node().up() || node().paused()) return;
  for (const auto& [number, token] : node().shadow().synced().active) {
    world_.ledger.evaluated({Check::kHasWorker});
    const auto worker = world_.ledger.worker_of(token);
    if (worker && !holds_no_job(*machines_[*worker])) continue;
    const auto known = before.find(token);
    const unsigned seconds = seconds_unheld_[token] = known == before.end() ? 0 : known->second + 1;
    if (seconds != kRequeuedWithinSeconds) continue;
    world_.ledger.broken(Check::kHasWorker, "job number " + std::to_string(number) +
                                                " has been ACTIVE without a worker for " +
                                                std::to_string(seconds) + " s");
  }
}

// Empty if all replicas have the same rows.
std::string ReplicaSet::difference() const {
  if (primary() == nullptr) return "the set has no primary";
  const auto expected = replicated_rows(*primary()->store());
  for (const auto& host : hosts_) {
    if (host->store() && replicated_rows(*host->store()) != expected)
      return "m" + std::to_string(host->machine().plan().number) + " differs from the primary";
  }
  return {};
}

void ReplicaSet::finish() {
  if (scenario_.dissolves) return;
  if (world_.plant == Plant::kSpoilsReplica) {
    WriteBatch stray;
    stray.put(keys::meta("stray"), "row");
    HEADRACE_CHECK(hosts_.front()->store()->write(stray, true));
  }
  // The set's node writes now and then even at rest, and a backup applies such an entry later.
  const MonoTime latest = world_.events.now() + std::chrono::seconds{10};
  while (!difference().empty() && world_.events.now() < latest)
    world_.events.run_until(world_.events.now() + Millis{130});
  world_.ledger.evaluated({Check::kReplicasEqual});
  if (const auto what = difference(); !what.empty())
    world_.ledger.broken(Check::kReplicasEqual, what);
}

}  // namespace headrace::sim
