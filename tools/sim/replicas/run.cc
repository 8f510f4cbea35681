#include "tools/sim/replicas/run.h"

#include <iostream>
#include <span>

#include "core/base/invariant.h"
#include "core/replica/survival.h"
#include "tools/sim/replicas/faults.h"

namespace headrace::sim::raft {
namespace {

constexpr Millis kFaultsFor{40'000};
constexpr Millis kLateMessagesFor{13'000};
constexpr Millis kMendWithin{120'000};
constexpr Millis kCutFor{6'000};
// A fault shows in the count of survivable losses after this time at the latest.
constexpr Millis kMeasuredWithin =
    limits::kReplicaIdleWrite + limits::kReplicaLateAfter + Millis{2'000};

class Script final {
 public:
  Script(Stage& stage, Plant plant) : stage_(stage), world_(stage), faults_(stage, world_) {
    for (Host& host : world_.hosts()) host.condition.lies = plant == Plant::kLyingDisk;
  }

  void play() {
    stage_.run_for(kFaultsFor);
    faults_.stop();
    world_.end_faults();
    stage_.record("world", "the faults end");
    stage_.run_for(kLateMessagesFor);
    if (faults_.has_disbanded() || !mend()) return;
    cut_off_one_backup();
    if (world_.ledger().config().members.size() >= 3) {
      if (stage_.random.chance(0.3)) roll_back_one_backup();
      if (stage_.random.chance(0.3)) spoil_disk_of_primary();
      if (stage_.random.chance(0.2)) cut_off_service_of_primary();
      if (stage_.random.chance(0.2)) spoil_one_clock();
      if (stage_.random.chance(0.5)) lose_as_many_hosts_as_claimed();
    }
    rest();
    stage_.counts["committed entries"] += world_.ledger().committed();
    const std::size_t members = world_.ledger().config().members.size();
    if (stage_.random.chance(0.2)) {
      disband();
    } else if (members >= 3 && members % 2 == 1 && stage_.random.chance(0.4)) {
      let_a_rolled_back_host_vote();
    }
  }

 private:
  void await(const char* guarantee, const std::function<bool()>& holds) {
    const MonoTime deadline = stage_.now() + kMendWithin;
    for (; !holds(); stage_.run_for(Millis{250})) require(stage_.now() < deadline, guarantee);
  }

  bool all_members(const std::function<bool(Host&, const replica::Log&)>& holds) {
    const replica::Config& config = world_.ledger().config();
    return std::ranges::all_of(config.members, [&](const replica::Member& member) {
      Host& host = world_.host(member.host);
      const auto standing = host.standing();
      return standing && config.is_voter(member.host, standing->id) &&
             holds(host, host.replica()->context().log);
    });
  }

  bool is_at_rest() {
    const Index last = world_.ledger().committed();
    return world_.lease_holder() != nullptr && all_members([&](Host& host, const auto& log) {
             return log.base() == last && log.last() == last && host.replica()->applied() == last;
           });
  }

  // Returns false if the faults have left no replica.
  bool mend() {
    bool is_left = true;
    // With the smallest windows, the workload can be more than a backup can take.
    const MonoTime work_until = stage_.now() + kMendWithin / 4;
    await("After the faults, a primary appears and all hosts become voters.", [&] {
      world_.working = stage_.now() < work_until;
      is_left = faults_.recover_if_needed();
      const Index committed = world_.ledger().committed();
      return !is_left ||
             (world_.lease_holder() != nullptr &&
              world_.ledger().config().phase == replica::Phase::kActive &&
              all_members([&](Host&, const auto& log) { return log.last() >= committed; }));
    });
    if (!is_left) stage_.record("world", "no replica is left");
    return is_left;
  }

  void settle() {
    world_.working = false;
    await("Without work, all replicas apply and trim the whole log.", [&] {
      faults_.recover_if_needed();
      return is_at_rest();
    });
    world_.working = true;
  }

  void cut_off_one_backup() {
    // A write that has been told to fail must be out of the way.
    for (int round = 0; round < 2; ++round) {
      settle();
      world_.lease_holder()->propose({});
      stage_.run_for(Millis{500});
    }
    settle();
    Host& primary = *world_.lease_holder();
    const Term term = primary.lease().value().term;
    const auto members = world_.ledger().config().members;
    const Host& cut = world_.host(members[stage_.random.below(members.size())].host);
    if (members.size() >= 3 && &cut != &primary) {
      stage_.record(cut.name(), "cut off from the primary alone");
      const auto ways = stage_.one_of({1U, 2U, 3U});
      if ((ways & 1U) != 0) world_.link(primary, cut).cut_until = kNever;
      if ((ways & 2U) != 0) world_.link(cut, primary).cut_until = kNever;
    }
    const auto acknowledged = primary.acknowledged();
    world_.working = stage_.random.chance(0.5);  // Without work, the backup's log stays electable.
    // A backup that is cut off just after a copy holds the log until it counts as stalled.
    const bool holds_log = stage_.now() < cut.copied_at() + Millis{1'000};
    stage_.run_for(holds_log ? limits::kReplicaCopyStall + Millis{1'000} : kCutFor);
    primary.propose({});
    Index earlier = world_.ledger().committed();
    // A connected backup that still catches up after a copy may hold the log beyond its limit.
    all_members([&](const Host& host, const replica::Log& log) {
      if (&host != &cut || members.size() < 3) earlier = std::min(earlier, log.last());
      return true;
    });
    stage_.run_for(Millis{1'000});
    all_members([&](const Host& host, const replica::Log& log) {
      require(
          &host == &cut || log.base() >= earlier ||
              log.bytes_after(log.base()) - log.bytes_after(earlier) <= world_.sizes().log_bytes,
          "The log stays within its limit while a backup is away.");
      return true;
    });
    require(primary.acknowledged() > acknowledged, "With a quorum, work goes on.");
    world_.end_faults();
    stage_.run_for(Millis{1'000});
    require(primary.lease() && primary.lease().value().term == term,
            "A cut between the primary and one backup causes no election.");
  }

  // Amid other faults, this one may lose entries. So it comes alone.
  void roll_back_one_backup() {
    settle();
    Host& primary = *world_.lease_holder();
    const auto members = world_.ledger().config().members;
    Host& backup = world_.host(members[members[0].host == primary.id() ? 1 : 0].host);
    backup.back_up();
    primary.propose({});
    stage_.run_for(Millis{1'000});
    stage_.record(backup.name(), "rolled back");
    backup.restore(true);
    backup.start();
    await("A replica that has lost acknowledged entries is rebuilt.",
          [&] { return !backup.is_harmed(); });
  }

  void spoil_disk_of_primary() {
    settle();
    Host& primary = *world_.lease_holder();
    const bool hangs = stage_.random.chance(0.5);
    (hangs ? primary.condition.hung_until : primary.condition.full_until) = kNever;
    primary.propose({});
    await("Another host takes over from a primary whose disk is hung or full.", [&] {
      const Host* holder = world_.lease_holder();
      return holder != nullptr && holder != &primary && holder->replica()->has_room();
    });
    world_.end_faults();
  }

  // Returns the host at which a new proposal has been acknowledged.
  Host& await_commit(const char* guarantee, const Host* except = nullptr) {
    std::map<const Host*, std::uint64_t> before;
    for (const Host& host : world_.hosts()) before[&host] = host.acknowledged();
    await(guarantee, [&] {
      Host* holder = world_.lease_holder();
      if (holder == nullptr || holder == except) return false;
      holder->propose({});
      return holder->acknowledged() > before[holder];
    });
    return *world_.lease_holder();
  }

  void cut_off_service_of_primary() {
    settle();
    Host& primary = *world_.lease_holder();
    if (stage_.random.chance(0.5)) {
      primary.condition.node_blocked_until = kNever;
    } else {
      for (const Host& other : world_.hosts()) world_.link(primary, other).data_cut_until = kNever;
    }
    world_.working = stage_.random.chance(0.5);
    await_commit("Another host takes over from a primary that cannot serve.", &primary);
    world_.end_faults();
  }

  void spoil_one_clock() {
    settle();
    world_.working = false;
    stage_.run_for(Millis{3'000});  // Each host reads the other clocks.
    Host& wrong = faults_.any_member();
    const auto before = wrong.acknowledged();
    faults_.spoil_clock(wrong, kNever);
    wrong.propose({});
    world_.working = true;
    const char* const guarantee = "The set runs at a host with a correct clock.";
    await_commit(guarantee, &wrong).stop();
    await_commit(guarantee, &wrong);
    require(wrong.acknowledged() == before, "A host with a wrong clock commits nothing.");
    world_.end_faults();
  }

  void lose_as_many_hosts_as_claimed() {
    settle();
    world_.working = stage_.random.chance(0.5);
    for (auto left = stage_.one_of({1, 1, 2, 3}); left > 0; --left)
      faults_.impair_until(faults_.any_member(), kNever);
    stage_.run_for(kMeasuredWithin + stage_.up_to(Millis{20'000}));
    Host* primary = world_.lease_holder();
    auto losses = primary != nullptr ? replica::survivable_losses(primary->replica()->view()) : 0;
    stage_.record("world", "the set claims to survive " + std::to_string(losses));
    if (losses > 0) {
      while (losses > 0) {
        Host& host = stage_.random.chance(0.4) ? *primary : faults_.any_member();
        if (!host.is_up()) continue;
        host.cut_power();
        --losses;
      }
      await_commit("The set survives as many losses as it has claimed.");
    }
    world_.end_faults();
  }

  // The hosts that have missed a commit elect a primary, with the vote of a host that has forgotten it.
  void let_a_rolled_back_host_vote() {
    world_.working = false;
    Host* const first = world_.lease_holder();
    std::vector<Host*> backups;
    for (const replica::Member& member : world_.ledger().config().members) {
      if (member.host != first->id()) backups.push_back(&world_.host(member.host));
    }
    const std::span absent(backups.data() + backups.size() / 2, backups.size() / 2);
    Host& forgetful = *backups.front();
    for (Host* host : absent) host->stop();
    forgetful.back_up();
    if (stage_.random.chance(0.5)) {  // The term of the commit is then used twice.
      first->stop();
      first->start();
    }
    const auto key = keys::Key(keys::Space::kPayload).u64(UINT64_MAX);
    WriteBatch rows;
    record::put(rows, key, 1, "acknowledged");
    const auto has_row = [&](const Rows& all) { return all.contains(key.view()); };
    await("A quorum commits.", [&] {
      if (Host* holder = world_.lease_holder()) holder->propose(rows);
      return has_row(world_.ledger().rows());
    });
    stage_.run_for(Millis{1'000});
    for (Host& host : world_.hosts()) host.stop();
    world_.ledger().fork();
    stage_.record(forgetful.name(), "rolled back, and votes");
    forgetful.restore(true);
    forgetful.start();
    for (Host* host : absent) host->start();
    world_.working = stage_.random.chance(0.5);
    stage_.run_for(stage_.between({}, Millis{15'000}));
    world_.end_faults();
    world_.working = false;
    backups.push_back(first);
    await("After a rollback, all replicas become equal again.", [&] { return are_equal(backups); });
    require(std::ranges::any_of(backups,
                                [&](const Host* host) {
                                  return has_row(host->rows()) || has_row(host->kept_rows());
                                }),
            "After a rollback, acknowledged work is in the set or in files that are kept.");
  }

  bool are_equal(const std::vector<Host*>& hosts) {
    const Host* primary = world_.lease_holder();
    return primary != nullptr && std::ranges::all_of(hosts, [&](const Host* host) {
             const auto standing = host->standing();
             return standing &&
                    primary->replica()->context().config().is_voter(host->id(), standing->id) &&
                    host->replica()->applied() == primary->replica()->context().log.last() &&
                    host->rows() == primary->rows();
           });
  }

  void rest() {
    settle();
    const Rows& rows = world_.ledger().rows();
    require(all_members([&](const Host& host, const auto&) { return host.rows() == rows; }),
            "At rest, all replicas have the same rows.");
  }

  void disband() {
    world_.lease_holder()->input([](replica::Replica& replica, const Now& now) {
      require(replica.disband(now).has_value(), "The primary can end the set.");
    });
    await("When the set ends, every member gives up its replica.", [&] {
      return std::ranges::none_of(world_.ledger().config().members, [&](const auto& member) {
        return world_.host(member.host).standing().has_value();
      });
    });
  }

  Stage& stage_;
  World world_;
  Faults faults_;
};

}  // namespace

Outcome run(std::uint64_t seed, Plant plant, std::ostream* trace) {
  Stage stage(seed, trace);
  std::string broken;
  try {
    Script(stage, plant).play();
  } catch (const Violation& violation) {
    broken = violation.what();
  } catch (const BrokenInvariant& invariant) {
    broken = invariant.what();
  }
  return {broken, stage.counts, stage.trace.hash()};
}

int command(std::uint64_t first, std::uint64_t seeds, bool trace) {
  Counts sum;
  Outcome outcome;
  std::uint64_t seed = first;
  for (; seed - first < seeds && outcome.broken.empty(); ++seed) {
    outcome = run(seed, Plant::kNone, trace ? &std::cout : nullptr);
    for (const auto& [what, count] : outcome.counts) sum[what] += count;
  }
  for (const auto& [what, count] : sum) std::cout << "  " << what << ' ' << count << '\n';
  std::cout << "trace hash: " << std::hex << outcome.hash << std::dec << '\n';
  if (outcome.broken.empty()) {
    std::cout << "holds   every guarantee, in " << seeds << (seeds == 1 ? " seed\n" : " seeds\n");
    return 0;
  }
  std::cout << "BROKEN  " << outcome.broken << "\nrepeat it: headrace-sim --scenario " << kScenario
            << " --seed " << seed - 1 << " --trace\n";
  return 1;
}

}  // namespace headrace::sim::raft
