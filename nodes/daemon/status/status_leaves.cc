#include "nodes/daemon/status/status_leaves.h"

#include <algorithm>
#include <set>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

std::string count_of_leaves(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " leaf" : " leaves");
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

Trouble separate_store(const call::NodeReport::Store& store, const Member& leaf,
                       const Member& own_store) {
  const std::string name = printable(store.name);
  return {"cluster.split",
          Severity::kWarning,
          name,
          "The leaf " + leaf.name + " also works for the store " + name + " at " +
              printable(store.endpoint) + ", which has not joined this cluster. That store " +
              "has its own queues, keys and schedules, so a schedule can fire twice. If the " +
              "two clusters should stay separate, give each its own workers.",
          {{"If you have forgotten " + name + ", to undo that first",
            command_at(own_store, "settings remove " + shell_word("$store." + store.id.hex()))},
           {"To merge the clusters, restart " + name + " with this option",
            "headrace node --join " + shell_word(own_store.endpoint)}}};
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

std::vector<Trouble> find_separate_stores(const Survey& survey, const Criteria& /*criteria*/) {
  std::set<NodeId> known;
  const Member* own_store = nullptr;
  for (const SurveyedNode& node : survey.nodes) {
    const Member& member = node.member;
    known.insert(member.id);
    if (own_store == nullptr && member.has_store && is_live(member) &&
        !is_replica_set(survey, member))
      own_store = &member;
  }
  std::vector<Trouble> troubles;
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.report || own_store == nullptr) continue;
    for (const auto& store : node.report->served_stores) {
      if (known.insert(store.id).second)
        troubles.push_back(separate_store(store, node.member, *own_store));
    }
  }
  return troubles;
}

}  // namespace headrace::status
