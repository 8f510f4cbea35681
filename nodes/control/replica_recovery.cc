#include "nodes/control/replica_recovery.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/replica/survival.h"
#include "nodes/control/replica_checks.h"

namespace headrace::control {
namespace {

using RecoveryHost = call::ChangeReplicas::Host;

// The hosts that answer with a replica of the set's latest generation.
struct SurvivingHosts {
  SurvivingHosts(const ReplicaSurvey& survey, const SurveyedSet& set) {
    for (const ReplicaInfo& host : set.info.hosts) {
      const call::ReplicaView* view = survey.view(host.id, set.info.id);
      if (view == nullptr || view->generation != set.view.generation) continue;
      hosts.push_back({host.id, host.name});
      views.push_back(view);
    }
  }

  const RecoveryHost& host_of(const call::ReplicaView* view) const {
    return hosts[static_cast<std::size_t>(std::ranges::find(views, view) - views.begin())];
  }

  std::vector<RecoveryHost> hosts;
  std::vector<const call::ReplicaView*> views;
};

Result<RecoveryHost> named_survivor(const ReplicaSurvey& survey, const ReplicaSetInfo& set,
                                    const std::string& name) {
  const auto member = find_running_store(survey, name);
  if (!member) return fail(member.error());
  if (survey.view(member->id, set.id) != nullptr) return RecoveryHost{member->id, member->name};
  return fail(Code::kInvalid, "node " + printable(member->name) + " reports no replica of " +
                                  set.name + "; choose a host that still has its disk");
}

Result<RecoveryHost> best_survivor(const SurvivingHosts& survivors, const ReplicaSetInfo& set) {
  if (const auto* best = replica::most_recent_log(survivors.views)) return survivors.host_of(best);
  if (survivors.hosts.size() == 1) return survivors.hosts.front();
  if (survivors.hosts.empty()) {
    return fail(Code::kUnreachable, "no host of the replica set " + set.name +
                                        " answers; start a host, or restore one from a backup");
  }
  return fail(Code::kInvalid, "no host of the replica set " + set.name +
                                  " has an intact replica; name the host whose damaged or " +
                                  "restored replica is the most recent");
}

std::vector<std::string> possible_losses(const ReplicaSurvey& survey, const ReplicaSetInfo& set,
                                         const RecoveryHost& chosen) {
  const call::ReplicaView* own = survey.view(chosen.id);
  std::vector<std::string> unknown;  // Hosts whose logs could not be compared with the chosen one.
  std::vector<std::string> ahead;
  for (const ReplicaInfo& host : set.hosts) {
    if (host.id == chosen.id) continue;
    const call::ReplicaView* view = survey.view(host.id, set.id);
    const call::ReplicaView* best = nullptr;
    if (view != nullptr && view->generation == own->generation && replica::is_intact(*view) &&
        replica::is_intact(*own))
      best = replica::most_recent_log({own, view});
    if (best == nullptr) unknown.push_back(printable(host.name));
    if (best != nullptr && best != own) ahead.push_back(printable(host.name));
  }
  const auto name = printable(chosen.name);
  std::string text = "the set was recovered from the replica of " + name;
  if (!unknown.empty()) {
    text += "; jobs and results that only " + listed_names(unknown) +
            " had are lost, and jobs that were finished only there run again";
  }
  std::vector<std::string> warnings{text};
  if (!replica::is_intact(*own) || replica::has_found_damage(*own))
    warnings.push_back("the replica of " + name + " was damaged or restored, so it may lack work");
  if (!ahead.empty()) {
    warnings.push_back(listed_names(ahead) + " had a better replica than " + name +
                       ", so the set may lack work; those hosts keep the files of their replicas");
  }
  return warnings;
}

}  // namespace

Result<RecoveryPlan> plan_recovery(const ReplicaSurvey& survey, const SurveyedSet& set,
                                   const std::string& name) {
  const auto host = name.empty() ? best_survivor(SurvivingHosts(survey, set), set.info)
                                 : named_survivor(survey, set.info, name);
  if (!host) return fail(host.error());
  return RecoveryPlan{*host, possible_losses(survey, set.info, *host)};
}

}  // namespace headrace::control
