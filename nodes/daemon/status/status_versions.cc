#include "nodes/daemon/status/status_versions.h"

#include <algorithm>
#include <set>
#include <string>

#include "core/base/utf8.h"

namespace headrace::status {

std::string version_conflict_of(const Survey& survey, const NodeId& id) {
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.report) continue;
    for (const auto& peer : node.report->refused_peers) {
      if (peer.id == id) return printable(peer.conflict);
    }
  }
  return {};
}

std::vector<Trouble> find_other_versions(const Survey& survey, const Criteria& /*criteria*/) {
  std::set<std::string> reported;
  std::vector<Trouble> troubles;
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.report) continue;
    for (const auto& peer : node.report->refused_peers) {
      const std::string name = printable(peer.name);
      if (!reported.insert(peer.id.is_zero() ? name : peer.id.hex()).second) continue;
      // A refused store splits the cluster, which is the cause of most other troubles.
      const bool is_store = std::ranges::count(survey.owners, peer.id, &OwnerInfo::id) > 0;
      troubles.push_back(
          {"cluster.other_version",
           is_store ? Severity::kCritical : Severity::kWarning,
           name,
           "A connection was refused in the last minute, because " + printable(peer.conflict) + ".",
           {{"To see the release that a machine has installed", "headrace --version"}}});
    }
  }
  return troubles;
}

}  // namespace headrace::status
