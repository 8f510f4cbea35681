#include "tools/sim/replicas/world.h"

#include "core/store/record.h"

namespace headrace::sim::raft {
namespace {

constexpr std::uint64_t kSpareHosts = 2;
constexpr std::uint64_t kWorkloadKeys = 48;
constexpr std::size_t kLargeFrom = 1'400;

}  // namespace

World::World(Stage& stage)
    : stage_(stage),
      latency_(stage.one_of({Micros{200}, Micros{2'000}, Micros{20'000}})),
      work_every_(stage.one_of({Millis{150}, Millis{500}, Millis{3'000}})),
      storm_share_(stage.one_of({0.02, 0.1, 0.3})) {
  sizes_.piece_bytes = stage.one_of({16U, 100U, 400U, 4'000U});
  sizes_.page_bytes = stage.one_of({100U, 500U, 5'000U});
  sizes_.window_bytes = sizes_.piece_bytes * stage.one_of({1U, 4U, 40U}) + 600;
  sizes_.log_bytes = stage.one_of({1'000U, 8'000U, 1'000'000U});
  const auto count = stage.one_of({1U, 2U, 3U, 3U, 3U, 3U, 4U, 5U, 5U});
  std::vector<replica::Member> members;
  for (std::uint64_t i = 0; i < count + kSpareHosts; ++i) {
    replica::Options options = sizes_;
    options.host = NodeId::from_halves(1, i);
    Host& host = hosts_.emplace_back(stage, *this, "h" + std::to_string(i), options);
    host.condition.sync_time = stage.one_of({Micros{500}, Micros{5'000}, Micros{40'000}});
    if (i < count) members.push_back({host.id(), host.name()});
  }
  const replica::Config config = hosts_.front().found(members);
  ledgers_.try_emplace(1, config, hosts_.front().rows());
  for (Host& host : hosts_) host.start();
  work();
}

void World::work() {
  stage_.after(stage_.between({}, 2 * work_every_), [this] { work(); });
  for (Host& host : hosts_) {
    if (!working || !host.lease()) continue;
    for (auto left = stage_.one_of({1, 1, 1, 2, 8}); left > 0; --left) host.propose(make_batch());
  }
}

WriteBatch World::make_batch() {
  Random& random = stage_.random;
  WriteBatch batch;
  for (auto left = random.below(4); left > 0; --left) {
    const auto key = keys::Key(keys::Space::kPayload).u64(random.below(kWorkloadKeys));
    if (random.chance(0.3)) {
      batch.erase(key);
      continue;
    }
    const std::size_t large = std::min<std::size_t>(2 * sizes_.window_bytes, 6'000);
    Bytes value = std::to_string(random.next());
    value.resize(random.below(random.chance(0.03) ? large : 40), 'x');
    record::put(batch, key, 1, value);
  }
  return batch;
}

// A message for the set's node goes to the host that runs the node.
Host* World::receiver(const NodeId& id) {
  if (const auto at = std::ranges::find(hosts_, id, &Host::id); at != hosts_.end()) return &*at;
  Host* holder = lease_holder();
  return holder != nullptr && stage_.now() >= holder->condition.node_blocked_until ? holder
                                                                                   : nullptr;
}

void World::send(const Host& from, Send send) {
  Host* const found = receiver(send.to);
  if (found == nullptr) return;
  Host& to = *found;
  Link& way = link(from, to);
  const MonoTime now = stage_.now();
  stage_.trace.mix(send.message);
  const auto by_storm = [&] { return now < storm_until && stage_.random.chance(storm_share_); };
  if (now < way.cut_until || by_storm()) return;
  const bool is_data = send.lane == wire::Lane::kData;
  if (is_data && now < way.data_cut_until) return;
  if (send.message.size() >= kLargeFrom && now < way.large_cut_until) return;
  MonoTime& last = way.last_arrival.at(is_data ? 1 : 0);
  const MonoTime leaves = std::max({now, way.held_until, is_data ? way.data_held_until : now});
  last = std::max(last, leaves + stage_.between(latency_ / 4, latency_));
  auto arrive = [this, &to, &way, id = from.id(), message = std::move(send.message)]() mutable {
    if (stage_.now() >= way.cut_until) to.receive(id, std::move(message));
  };
  if (by_storm()) stage_.at(last + stage_.up_to(Millis{12'000}), arrive);
  stage_.at(by_storm() ? last + stage_.up_to(Millis{6'000}) : last, std::move(arrive));
}

void World::on_leased_turn(const Host& host) {
  for (const Host& other : hosts_) {
    require(&other == &host || !other.lease() || other.generation() != host.generation(),
            "Leases never overlap.");
  }
}

Host* World::lease_holder() {
  for (Host& host : hosts_) {
    if (host.lease() && host.generation() == ledgers_.rbegin()->first) return &host;
  }
  return nullptr;
}

std::optional<Host::Standing> World::standing(const Host& host) {
  auto found = host.standing();
  if (found && found->config.generation != ledgers_.rbegin()->first) return {};
  return found;
}

bool World::has_quorum() {
  std::map<NodeId, Host::Standing> all;
  for (const Host& host : hosts_) {
    if (auto found = standing(host)) all.emplace(host.id(), std::move(*found));
  }
  return std::ranges::any_of(all, [&](const auto& candidate) {
    const Host::Standing& own = candidate.second;
    const auto votes = std::ranges::count_if(all, [&](const auto& voter) {
      const auto& last = voter.second.last;
      return own.config.is_voter(voter.first, voter.second.id) &&
             std::pair(last.term, last.index) <= std::pair(own.last.term, own.last.index);
    });
    return own.config.is_voter(candidate.first, own.id) &&
           2 * static_cast<std::size_t>(votes) > own.config.voters();
  });
}

void World::recover(Host& host) {
  stage_.record(host.name(), "recover");
  host.stop();
  const auto config = host.recover();
  ledgers_.try_emplace(config.generation, config, host.rows());
  host.start();
}

void World::end_faults() {
  storm_until = {};
  for (auto& [ends, way] : links_) way = {.last_arrival = way.last_arrival};
  for (Host& host : hosts_) {
    host.condition = {.sync_time = host.condition.sync_time};
    host.start();
  }
}

}  // namespace headrace::sim::raft
