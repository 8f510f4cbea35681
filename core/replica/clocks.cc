#include "core/replica/clocks.h"

namespace headrace::replica {
namespace {

Millis since_epoch(const Now& now) {
  return std::max(std::chrono::floor<Millis>(now.wall.time_since_epoch()), Millis{0});
}

Millis offset_from(const Now& now, Millis wall) {
  return wall - std::chrono::floor<Millis>(now.mono.time_since_epoch());
}

bool clocks_agree(Millis one, Millis other) {
  return std::chrono::abs(one - other) <= limits::kReplicaClockTolerance;
}

}  // namespace

ClockReading Clocks::read(const Now& now, const Config& config) const {
  const Millis wall = since_epoch(now);
  return {static_cast<std::uint64_t>(wall.count()),
          has_quorum_at(now, config, offset_from(now, wall))};
}

void Clocks::record(const Now& now, const NodeId& host, MonoTime asked_at,
                    const ClockReading& reading) {
  if (asked_at > now.mono || asked_at < now.mono - limits::kReplicaLateAfter) return;
  others_[host] = {offset_from(now, Millis{static_cast<Millis::rep>(reading.millis)}),
                   reading.confirmed ? now.mono + limits::kReplicaLateAfter : MonoTime::min()};
}

std::optional<Clocks::Known> Clocks::known(const Now& now, const NodeId& host) const {
  if (host == own_) return Known{offset_from(now, since_epoch(now))};
  const auto at = others_.find(host);
  return at != others_.end() ? std::optional(at->second) : std::nullopt;
}

bool Clocks::has_quorum_at(const Now& now, const Config& config, Millis offset) const {
  const auto agreeing = std::ranges::count_if(config.members, [&](const Member& member) {
    const auto clock = known(now, member.host);
    return member.voter && clock && clocks_agree(clock->offset, offset);
  });
  return 2 * static_cast<std::size_t>(agreeing) > config.voters();
}

bool Clocks::is_wrong(const Now& now, const Config& config, const NodeId& host) const {
  const auto clock = known(now, host);
  if (!clock || has_quorum_at(now, config, clock->offset)) return false;
  return std::ranges::any_of(config.members, [&](const Member& member) {
    const auto other = known(now, member.host);
    return member.voter && other && !clocks_agree(other->offset, clock->offset) &&
           (now.mono < other->confirmed_until || has_quorum_at(now, config, other->offset));
  });
}

}  // namespace headrace::replica
