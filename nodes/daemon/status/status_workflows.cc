#include "nodes/daemon/status/status_workflows.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

Trouble stuck_workflows_of(const Member& owner, const call::WorkflowReport& report,
                           const Criteria& criteria) {
  const std::string name = display_name(owner);
  const bool one = report.stuck_count == 1;
  Trouble trouble{"workflow.stuck",
                  Severity::kWarning,
                  name,
                  count_of(report.stuck_count, "job") + " at " + name +
                      " can never finish, because " + (one ? "it waits" : "they wait") +
                      " for parts that no owner has any more.",
                  {}};
  std::string ids;
  for (const auto& parent : report.stuck) {
    if (parent.id.is_zero()) continue;
    if (ids.empty()) {
      trouble.message += " Job " + parent.id.hex() + " at " + parent.topic + " has lost " +
                         std::to_string(parent.lost) + " of " + count_of(parent.parts, "part") +
                         '.';
      trouble.remedies.push_back({"To see that job and its workflow",
                                  "headrace job show " + parent.id.hex() + node_option(criteria)});
    }
    ids += ' ' + parent.id.hex();
  }
  if (ids.empty()) {
    trouble.remedies.push_back(
        {"To see the waiting jobs",
         "headrace job list --state delayed --everywhere" + node_option(criteria)});
    return trouble;
  }
  const std::string which = one                                        ? "it"
                            : report.stuck_count > report.stuck.size() ? "some of them"
                                                                       : "them";
  trouble.remedies.push_back({"To give " + which + " up, before you add the work again",
                              "headrace job stop" + ids + node_option(criteria)});
  return trouble;
}

}  // namespace

std::uint64_t waiting_parents_in(const SurveyedNode& owner, const std::string& queue) {
  if (!owner.progress) return 0;
  const auto& queues = owner.progress->workflows.queues;
  const auto found = std::ranges::find(queues, queue, &call::WorkflowReport::InQueue::name);
  return found != queues.end() ? found->parents : 0;
}

WorkflowTotals count_workflows(const Survey& survey) {
  WorkflowTotals totals;
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.progress) continue;
    const call::WorkflowReport& report = node.progress->workflows;
    for (const auto& queue : report.queues) totals.waiting += queue.parents;
    totals.stuck += report.stuck_count;
    for (const auto& parent : report.oldest)
      totals.parents.push_back({display_name(node.member), parent});
  }
  return totals;
}

std::vector<Trouble> find_stuck_workflows(const Survey& survey, const Criteria& criteria) {
  std::vector<Trouble> troubles;
  for (const SurveyedNode& node : survey.nodes) {
    if (node.progress && node.progress->workflows.stuck_count > 0)
      troubles.push_back(stuck_workflows_of(node.member, node.progress->workflows, criteria));
  }
  return troubles;
}

}  // namespace headrace::status
