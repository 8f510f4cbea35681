#include "core/peer/member_details.h"

#include <algorithm>
#include <vector>

#include "core/rows/hosts.h"
#include "core/wire/frame.h"

namespace headrace {

void MemberDetails::on_round_trip(const RoundTrip& trip) {
  pings_[trip.member].answered(node_.turn.mono, trip.took, trip.clock, node_.turn.wall);
}

void MemberDetails::on_advert(const NodeId& member, const NodeAdvert& advert) {
  releases_[member] = advert.version;
}

void MemberDetails::forget(const NodeId& member) {
  pings_.erase(member);
  releases_.erase(member);
}

std::optional<Micros> MemberDetails::clock_skew(const NodeId& member) const {
  const auto pings = pings_.find(member);
  return pings == pings_.end() ? std::nullopt : pings->second.clock_skew();
}

std::optional<WallTime> MemberDetails::earliest_time_at(const NodeId& member, MonoTime now) const {
  const auto pings = pings_.find(member);
  return pings == pings_.end() ? std::nullopt : pings->second.earliest_time(now);
}

// The median, so that one wrong clock among three or more does not make the others look wrong.
Micros MemberDetails::own_clock_skew() const {
  std::vector<Micros> skews;
  for (const auto& [id, pings] : pings_) {
    const auto* member = node_.membership.find(id);
    const auto skew = pings.clock_skew();
    // The node of a replica set has the clock of its primary.
    if (skew && member != nullptr && member->live() && member->about().has_store &&
        !node_.owners.is_set(id))
      skews.push_back(std::chrono::abs(*skew));
  }
  std::ranges::sort(skews);
  return skews.empty() ? Micros{0} : skews[(skews.size() - 1) / 2];
}

Member MemberDetails::describe(const MemberRecord& member, const Now& now) const {
  const auto& about = member.about();
  Member row;
  row.id = member.id();
  row.name = about.name;
  row.state = std::string(member_state_name(member.state));
  if (row.id == node_.config.id && !node_.membership.twin().empty()) row.state = "duplicate";
  row.endpoint = about.control_endpoint;
  row.incarnation = member.life->incarnation;
  row.tags = about.tags;
  row.data_endpoint = about.data_endpoint;
  row.advert_version = member.advert_version;
  row.since =
      now.wall - std::chrono::duration_cast<Millis>(std::max(now.mono - member.since, Nanos{0}));
  if (const auto pings = pings_.find(row.id); pings != pings_.end()) {
    row.round_trip = pings->second.round_trip();
    row.clock_skew = pings->second.clock_skew();
  }
  row.leaf = row.id == node_.config.id ? node_.config.is_leaf() : node_.membership.is_leaf(row.id);
  security_.describe(row);
  row.host = host_of(about.name, about.tags);
  if (row.id == node_.config.id) {
    row.version = node_.config.version;
    row.protocol_level = wire::kProtocolVersion;
  } else if (const auto release = releases_.find(row.id); release != releases_.end()) {
    row.version = release->second;
    row.protocol_level = wire::kProtocolVersion;
  }
  row.has_store = about.has_store;
  return row;
}

}  // namespace headrace
