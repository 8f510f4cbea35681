#include "nodes/daemon/status/status_leaves.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "core/rows/hosts.h"
#include "core/wire/protocol_level.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

std::string count_of_leaves(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " leaf" : " leaves");
}

Trouble outdated_store(const Member& store, std::size_t leaves, const Criteria& criteria) {
  return {"leaf.unserved",
          Severity::kWarning,
          store.name,
          store.name + " runs release " + store.version + ", which serves no leaves, so its jobs " +
              "do not run on " + count_of_leaves(leaves) + ". Upgrade " + store.name + '.',
          {{"To see the releases", "headrace members" + node_option(criteria)}}};
}

Trouble unreached_store(const Member& store, const std::vector<const Member*>& leaves) {
  std::set<std::string> hosts;
  for (const Member* leaf : leaves) hosts.insert(leaf->host);
  const std::string where =
      *hosts.begin() + (hosts.size() > 1 ? " and " + count_of(hosts.size() - 1, "other host") : "");
  return {"leaf.unserved",
          Severity::kWarning,
          store.name,
          store.name + " has no connection from " + count_of_leaves(leaves.size()) + " on " +
              where + ", so its jobs do not run there. A leaf must reach " + store.endpoint +
              " and " + store.data_endpoint + ", and " + store.name + " must admit the leaf.",
          {{"To read the reason, on the leaf's host",
            "journalctl -u 'headrace*' --grep 'cannot connect to node|refuses this leaf'"}}};
}

}  // namespace

std::vector<Trouble> find_unserved_leaves(const Survey& survey, const Criteria& criteria) {
  // A leaf that does not answer has a trouble of its own.
  std::map<NodeId, const Member*> running;
  for (const SurveyedNode& node : survey.nodes) {
    if (node.member.leaf && node.report) running.emplace(node.member.id, &node.member);
  }
  std::vector<Trouble> troubles;
  if (running.empty()) return troubles;
  for (const SurveyedNode& node : survey.nodes) {
    const Member& store = node.member;
    if (!store.has_store || !is_live(store)) continue;
    if (is_known_to_lack(store.protocol_level, Feature::kLeaves)) {
      troubles.push_back(outdated_store(store, running.size(), criteria));
      continue;
    }
    std::vector<const Member*> leaves;
    for (const auto& [id, since] : node.absent_leaves) {
      const auto leaf = running.find(id);
      if (leaf != running.end() && survey.time - since >= criteria.max_wait)
        leaves.push_back(leaf->second);
    }
    if (!leaves.empty()) troubles.push_back(unreached_store(store, leaves));
  }
  return troubles;
}

}  // namespace headrace::status
