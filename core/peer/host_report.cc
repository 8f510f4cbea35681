#include "core/peer/host_report.h"

#include <utility>

namespace headrace {

void HostReport::end_turn() {
  constexpr Millis kLookEvery{1'000};
  if (!node_.config.hosted || node_.config.replicas == nullptr || node_.turn.mono < look_at_)
    return;
  look_at_ = node_.turn.mono + kLookEvery;
  const call::ReplicaView view = node_.config.replicas->view();
  const auto missing = find_missing(view);
  if (std::exchange(missing_, missing) != missing) node_.renew_advert();
  std::map<NodeId, std::string> all;
  for (const auto& host : view.hosts) all[host.id] = host.name;
  if (std::exchange(all_hosts_, all) != all) node_.renew_advert();
}

void HostReport::describe(OwnerRole& role) const {
  if (!node_.config.hosted) return;
  role.hosts = node_.config.hosted->id;
  role.set_name = node_.config.hosted->name;
  role.missing = missing_;
  role.all_hosts = all_hosts_;
}

// Only a primary is in contact with all replicas, so the other hosts judge by membership.
std::vector<std::string> HostReport::find_missing(const call::ReplicaView& view) const {
  using State = call::ReplicaView::State;
  const auto takes_part = [&](const call::ReplicaView::Host& host) {
    if (host.id == node_.config.id) {
      return view.state == State::kPrimary || view.state == State::kBackup ||
             view.state == State::kElecting;
    }
    if (view.state == State::kPrimary) return host.in_touch;
    const auto* member = node_.membership.find(host.id);
    return member != nullptr && member->state == MemberState::kAlive;
  };
  std::vector<std::string> names;
  for (const auto& host : view.hosts) {
    if (!takes_part(host)) names.push_back(host.name);
  }
  return names;
}

}  // namespace headrace
