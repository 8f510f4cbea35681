// The rules by which assess() finds troubles, and the lookups and words that all rules need.
#pragma once

#include <vector>

#include "core/queue/queue_table.h"
#include "nodes/daemon/status/status.h"

namespace headrace::status {

std::vector<Trouble> find_troubles(const Survey& survey, const std::vector<QueueStatus>& queues,
                                   const Criteria& criteria);
// These rules are in status_work.cc, status_workers.cc and status_relays.cc.
std::vector<Trouble> find_waiting_work(const Survey& survey, const std::vector<QueueStatus>& queues,
                                       const Criteria& criteria);
std::vector<Trouble> find_failing_workers(const Survey& survey, const Criteria& criteria);
std::vector<Trouble> find_table_troubles(const Survey& survey, const Criteria& criteria);

const SurveyedNode* find_node(const Survey& survey, const NodeId& id);  // Null if not a member.
bool is_replica_set(const Survey& survey, const NodeId& id);
bool is_replica_set(const Survey& survey, const Member& member);  // Needs no search of the nodes.
bool is_revoked(const Survey& survey, const OwnerInfo& owner);
bool has_slow_disk(const SurveyedNode& node);
job::QueueSpec spec_of(const QueueInfo& queue);
inline std::uint64_t unfinished_in(const JobFigures& figures) {
  return figures.queued + figures.delayed + figures.active;
}

std::string node_option(const Criteria& criteria);  // For a command that any node can serve.
std::string command_at(const Member& member,
                       const std::string& words);  // For the store of one node.
// The name of an owner for a command, or its ID if another node has the same name.
std::string owner_word(const Survey& survey, const OwnerInfo& owner);

// The common part of the classes that apply rules to a survey. The arguments must outlive it.
class Finder {
 protected:
  Finder(const Survey& survey, const Criteria& criteria) : survey_(survey), criteria_(criteria) {}

  void add(const char* code, Severity severity, std::string subject, std::string message,
           std::vector<Remedy> remedies) {
    found_.push_back({code, severity, std::move(subject), std::move(message), std::move(remedies)});
  }
  // A command that any node can serve.
  std::string command(const std::string& words) const {
    return "headrace " + words + node_option(criteria_);
  }

  static constexpr Severity kWarning = Severity::kWarning, kCritical = Severity::kCritical;
  const Survey& survey_;
  const Criteria& criteria_;
  std::vector<Trouble> found_;
};

// Calls use(owner, queue) for each queue of each owner that answered.
template <typename Use>
void for_each_queue(const Survey& survey, const Use& use) {
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.queues) continue;
    for (const QueueInfo& queue : *node.queues) use(node, queue);
  }
}

}  // namespace headrace::status
