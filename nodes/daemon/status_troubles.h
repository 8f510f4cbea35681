// The rules by which assess() finds troubles, and the lookups in a survey that both files need.
#pragma once

#include <vector>

#include "core/queue/queue_table.h"
#include "nodes/daemon/status.h"

namespace headrace::status {

std::vector<Trouble> find_troubles(const Survey& survey, const std::vector<QueueStatus>& queues,
                                   const Criteria& criteria);

const SurveyedNode* find_node(const Survey& survey, const NodeId& id);  // Null: not a member.
bool is_replica_set(const Survey& survey, const NodeId& id);
job::QueueSpec spec_of(const QueueInfo& queue);

// Calls use(owner, queue) for each queue of each owner that answered.
template <typename Use>
void for_each_queue(const Survey& survey, const Use& use) {
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.queues) continue;
    for (const QueueInfo& queue : *node.queues) use(node, queue);
  }
}

}  // namespace headrace::status
