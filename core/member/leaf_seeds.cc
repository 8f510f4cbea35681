#include "core/member/leaf_seeds.h"

#include <algorithm>
#include <utility>

#include "core/base/pinned_address.h"
#include "core/base/utf8.h"

namespace headrace {
namespace {

constexpr std::uint64_t kTicksUntilLogged = 6;

}  // namespace

LeafSeeds::LeafSeeds(Shared& shared, const std::vector<std::string>& endpoints) : shared_(shared) {
  for (const std::string& endpoint : endpoints) {
    if (!PinnedAddress::split(endpoint).node.is_zero()) continue;
    if (std::ranges::find(seeds_, endpoint, &Seed::endpoint) == seeds_.end())
      seeds_.push_back({endpoint, shared.first_number()});
  }
}

// The name of a store that is away may lead elsewhere now, as after the restart of a container.
bool LeafSeeds::is_due(const Seed& seed) const {
  if (seed.id.is_zero()) return true;
  const MemberRecord* store = shared_.table.find(seed.id);
  if (store == nullptr) return seed.is_dropped || shared_.table.live() == 1;
  return !store->live();
}

void LeafSeeds::ping() {
  for (const Seed& seed : seeds_) {
    if (!is_due(seed)) continue;
    shared_.outputs.emplace_back(
        SendMember{{}, seed.endpoint, wire::encode_leaf(wire::LeafPing{seed.token})});
  }
}

void LeafSeeds::tick() {
  if (ticks_++ == 0) started_at_ = shared_.now;
  ping();
  if (is_judged_ || ticks_ < kTicksUntilLogged || shared_.may_still_answer(started_at_)) return;
  is_judged_ = true;
  for (Seed& seed : seeds_) {
    if (!seed.failure.empty()) continue;
    if (seed.id.is_zero()) {
      log_failure(seed,
                  "no node answers there; check the address, and that the node runs and listens "
                  "on this network");
    } else if (shared_.table.all().size() == 1) {
      log_failure(seed, "the node there knows no store");
    }
  }
}

bool LeafSeeds::on_ack(const NodeId& from, const wire::LeafAck& ack) {
  const auto seed = std::ranges::find(seeds_, ack.token, &Seed::token);
  if (seed == seeds_.end()) return false;
  // The address of a store that is gone for good may belong to another cluster now.
  if (seed->is_dropped && from != seed->id && shared_.table.live() > 1) return true;
  if (!ack.refusal.empty()) {
    log_failure(*seed, "the node there refuses this leaf: " + printable(ack.refusal));
    return true;
  }
  seed->id = from;
  seed->is_dropped = false;
  if (shared_.table.all().size() > 1 && !std::exchange(seed->failure, {}).empty())
    shared_.outputs.emplace_back(Note{LogCode::info("leaf.joined"), "joined " + seed->endpoint});
  return true;
}

std::string LeafSeeds::on_other_version(std::uint64_t token) {
  const auto seed = std::ranges::find(seeds_, token, &Seed::token);
  if (seed == seeds_.end()) return {};
  seed->failure = "another protocol version";
  return seed->endpoint;
}

void LeafSeeds::on_dropped(const NodeId& store) {
  for (Seed& seed : seeds_) seed.is_dropped |= seed.id == store;
}

void LeafSeeds::log_failure(Seed& seed, const std::string& why) {
  if (std::exchange(seed.failure, why) == why) return;
  shared_.outputs.emplace_back(
      Note{LogCode::warning("leaf.join_failed"),
           "cannot join " + seed.endpoint + ": " + why + "; this leaf keeps trying"});
}

bool LeafSeeds::have_had_time() const {
  return ticks_ > 0 || std::ranges::find(seeds_, NodeId{}, &Seed::id) == seeds_.end();
}

bool LeafSeeds::includes(const NodeId& node) const {
  return std::ranges::find(seeds_, node, &Seed::id) != seeds_.end();
}

NodeId LeafSeeds::met_at(const std::string& endpoint) const {
  const auto seed = std::ranges::find(seeds_, endpoint, &Seed::endpoint);
  return seed == seeds_.end() ? PinnedAddress::split(endpoint).node : seed->id;
}

std::vector<std::string> LeafSeeds::silent() const {
  std::vector<std::string> endpoints;
  for (const Seed& seed : seeds_) {
    if (seed.id.is_zero()) endpoints.push_back(seed.endpoint);
  }
  return endpoints;
}

}  // namespace headrace
