#include "nodes/control/replica_risks.h"

#include <algorithm>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/replica/survival.h"
#include "nodes/control/replica_recovery.h"

namespace headrace::control {
namespace {

// A running host may be slow to answer, or may still be opening its replica.
Result<void> check_hosts_have_reported(const ReplicaSurvey& survey, const SurveyedSet& set) {
  for (const ReplicaInfo& host : set.info.hosts) {
    const call::ReplicaView* view = survey.view(host.id);
    const Member* member = survey.member(host.id);
    const bool is_alive = member != nullptr && member->state == "alive";
    if (view != nullptr ? !replica::is_opening(*view) : !is_alive) continue;
    return fail(needs_force("cannot check whether this change loses work, because the host " +
                                printable(host.name) +
                                " is running, but has not reported its replica; try again later",
                            Code::kUnreachable));
  }
  return {};
}

bool is_worse_replica(const call::ReplicaView& own, const call::ReplicaView& other) {
  if (&own == &other || replica::is_opening(own)) return false;
  if (own.generation != other.generation) return own.generation < other.generation;
  return !replica::is_intact(own) || replica::most_recent_log({&own, &other}) != &own;
}

}  // namespace

Result<void> check_removal(const ReplicaSurvey& survey, const SurveyedSet& set,
                           const NodeId& host) {
  const auto is_intact = [&](const call::ReplicaView::Host& other) {
    const call::ReplicaView* own = survey.view(other.id, set.info.id);
    return own != nullptr && replica::is_intact(*own) && !other.damaged &&
           (other.id == set.view.primary || !replica::has_found_damage(*own));
  };
  if (std::ranges::any_of(set.view.hosts, is_intact)) return {};
  if (auto reported = check_hosts_have_reported(survey, set); !reported) return reported;
  const auto leaving = std::ranges::find(set.info.hosts, host, &ReplicaInfo::id);
  // An offline host has a trouble if it is known to have lost its data directory.
  if (leaving == set.info.hosts.end() || leaving->state != "offline" || !leaving->trouble.empty())
    return {};
  const auto name = printable(leaving->name);
  return fail(needs_force(name + " is offline, and may have the last intact replica of " +
                          set.info.name + "; without that replica, the damaged jobs are lost; if " +
                          name + " can return, start it instead"));
}

Result<void> check_recovery(const ReplicaSurvey& survey, const SurveyedSet& set,
                            const call::ChangeReplicas::Host& host) {
  const auto best = plan_recovery(survey, set, "");
  if (best && is_worse_replica(*survey.view(host.id), *survey.view(best->host.id))) {
    return fail(needs_force(printable(best->host.name) + " has a better replica than " +
                            printable(host.name) + ", so this recovery can lose more work; " +
                            "name no host to use the best replica"));
  }
  return check_hosts_have_reported(survey, set);
}

}  // namespace headrace::control
