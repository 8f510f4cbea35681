#include "core/job/owner/views/workflow_report.h"

#include <algorithm>

namespace headrace::job {
namespace {

call::WorkflowReport::Parent report_parent(const WorkflowTable& table, Queues& queues,
                                           const WorkflowTable::Parent& parent) {
  const OutcomeSet& outcomes = table.find(parent.key)->outcomes;
  const auto stuck = table.stuck_keys().find(parent.key);
  return {.id = parent.id,
          .topic = parent.id.is_zero() ? "" : queues.lane(parent.lane).topic,
          .parts = parent.parts,
          .unfinished = parent.parts - std::min(parent.parts, outcomes.finished()),
          .unsuccessful = outcomes.unsuccessful(),
          .lost = stuck != table.stuck_keys().end() ? stuck->second : 0};
}

}  // namespace

call::WorkflowReport report_workflows(const WorkflowTable& table, Queues& queues) {
  call::WorkflowReport report{.stuck_count = table.stuck_keys().size()};
  // Returns false if the list is full.
  const auto list_in = [&](std::vector<call::WorkflowReport::Parent>& list, std::uint64_t number) {
    if (list.size() == call::WorkflowReport::kListedParents) return false;
    const auto& parent = *table.find_parent(number);
    if (parent.waits) list.push_back(report_parent(table, queues, parent));
    return true;
  };
  for (const auto& [name, spec] : queues.table()->all()) {
    if (const auto parents = queues.of(spec).parents; parents > 0)
      report.queues.push_back({name, parents});
  }
  for (const auto number : table.waiting_numbers()) {
    if (!list_in(report.oldest, number)) break;
  }
  for (const auto& [key, lost] : table.stuck_keys()) {
    if (!list_in(report.stuck, table.find(key)->parents.back())) break;
  }
  return report;
}

}  // namespace headrace::job
