#include "core/replica/survival.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace headrace::replica {
namespace {

using call::ReplicaView;
using HostMask = unsigned;  // Bit N stands for the host at position N of a view.

bool can_serve(const std::vector<ReplicaView::Host>& hosts, HostMask group) {
  std::vector<const ReplicaView::Host*> chosen;
  for (std::size_t i = 0; i < hosts.size(); ++i) {
    if (((group >> i) & 1U) != 0) chosen.push_back(&hosts[i]);
  }
  const auto works_with_the_rest = [&](const ReplicaView::Host* host) {
    const auto is_unreached = [&](const ReplicaView::Host* other) {
      return std::ranges::count(host->unreached, other->id) > 0;
    };
    return is_dependable(*host) && std::ranges::none_of(chosen, is_unreached);
  };
  return 2 * std::ssize(chosen) > std::ranges::count(hosts, true, &ReplicaView::Host::voter) &&
         std::ranges::all_of(chosen, works_with_the_rest) &&
         !std::ranges::all_of(chosen, &ReplicaView::Host::wrong_clock);
}

}  // namespace

bool is_late(const ReplicaView::Host& host) {
  return std::max(host.lag_millis, host.disk_wait_millis) >=
         static_cast<std::uint64_t>(limits::kReplicaLateAfter.count());
}

bool is_dependable(const ReplicaView::Host& host) {
  return host.voter && host.in_touch && !host.copying && !host.full && !host.damaged &&
         !is_late(host);
}

std::vector<std::string> unreached_by(const ReplicaView& primary, const ReplicaView::Host& host) {
  std::vector<std::string> names;
  for (const ReplicaView::Host& other : primary.hosts) {
    if (other.in_touch && std::ranges::count(other.unreached, host.id) > 0)
      names.push_back(other.name);
  }
  std::ranges::sort(names);
  return names;
}

unsigned survivable_losses(const ReplicaView& primary) {
  if (primary.state != ReplicaView::State::kPrimary) return 0;
  const HostMask all = (1U << primary.hosts.size()) - 1;
  std::vector<HostMask> serving;
  for (HostMask group = 1; group <= all; ++group) {
    if (can_serve(primary.hosts, group)) serving.push_back(group);
  }
  int fewest_fatal = std::popcount(all);
  for (HostMask lost = 0; lost <= all; ++lost) {
    if (std::ranges::all_of(serving, [lost](HostMask group) { return (group & lost) != 0; }))
      fewest_fatal = std::min(fewest_fatal, std::popcount(lost));
  }
  return static_cast<unsigned>(std::max(fewest_fatal - 1, 0));
}

bool is_opening(const ReplicaView& view) {
  return view.state == ReplicaView::State::kElecting && view.term == 0;
}

bool is_intact(const ReplicaView& view) {
  using enum ReplicaView::State;
  return !is_opening(view) &&
         (view.state == kPrimary || view.state == kBackup || view.state == kElecting);
}

bool has_found_damage(const ReplicaView& view) {
  return std::ranges::any_of(view.hosts, &ReplicaView::Host::damaged);
}

const ReplicaView* most_recent_log(const std::vector<const ReplicaView*>& survivors) {
  const auto rank = [](const ReplicaView& view) {
    return std::pair(LogEnd{view.last_term, view.last_index}, !has_found_damage(view));
  };
  const ReplicaView* best = nullptr;
  for (const ReplicaView* view : survivors) {
    if (!is_intact(*view)) continue;
    if (best == nullptr || rank(*view) > rank(*best)) best = view;
  }
  return best;
}

}  // namespace headrace::replica
