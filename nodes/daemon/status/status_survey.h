// A survey: what the members of a cluster say about themselves at one moment. status.h turns a
// survey into a verdict.
//
// take_survey() asks all live members at once, so a member that does not answer costs the timeout
// only once. The leaves that only other stores know are asked in a second round.
// No question makes a node look at each job. Any thread except the node's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/call/progress_report.h"
#include "core/call/report_calls.h"
#include "core/trust/security_report.h"
#include "headrace/durable.h"
#include "headrace/member.h"
#include "headrace/queue.h"
#include "headrace/replicas.h"
#include "headrace/schedule.h"
#include "headrace/setting.h"

namespace headrace {
class CallTarget;
}

namespace headrace::status {

struct SurveyedNode {
  Member member{};      // A revoked member counts as dead, even before membership has noticed.
  bool silent = false;  // The node counts as live, but did not answer.
  // Empty for a node that is offline or has not answered.
  std::optional<call::NodeReport> report{};
  OutboxInfo outbox{};  // Decoded from the report.
  // The queues of an owner node that answered. Only a queue with unconsumed jobs, failed jobs or
  // failing consumers has its topics and consumers.
  std::optional<std::vector<QueueInfo>> queues{};
  std::string set_aside{};                         // As in call::ReplicaView.
  std::optional<call::ProgressReport> progress{};  // Decoded from the report, if it has one.
  // Set by await_syncs() for a store that has shown neither a sync nor a stall in time.
  bool sync_unconfirmed = false;
  std::optional<trust::SecurityReport> security{};  // Decoded from the report, if it has one.
  // For a store: the live leaves that it does not list as live, each with the time since which.
  std::map<NodeId, WallTime> absent_leaves{};
};

// The ID of the home node of each cluster queue. QueueInfo has only the home's name, which a host
// with a new data directory shares with its predecessor.
using QueueHomes = std::map<std::string, NodeId>;

// Empty if the node of `target` does not answer in time.
QueueHomes read_queue_homes(const std::shared_ptr<CallTarget>& target, Millis timeout);
// Compares the names if `homes` lacks the queue.
bool is_home_of(const OwnerInfo& owner, const std::string& queue, const std::string& home_name,
                const QueueHomes& homes);

struct Survey {
  std::string cluster{};
  NodeId asked{};  // The node through which the survey was taken.
  WallTime time{};
  std::vector<SurveyedNode> nodes{};
  std::vector<OwnerInfo> owners{};  // Includes offline owners that are no longer members.
  std::optional<std::vector<ScheduleInfo>> schedules{};  // Empty if no node listed them.
  QueueHomes homes{};
  // The node of each set is also among `owners`. A set whose hosts are all offline lists no hosts.
  std::vector<ReplicaSetInfo> replica_sets{};
  bool owners_known = true;  // If not set, no store has answered, and `owners` has only members.
  std::vector<Setting> relay_records{};  // One for each outbox table that has had a relay.
};

// Fails only if the node of `target` does not answer within `timeout`, or refuses the caller.
// Without `with_sets`, the caller fills in `replica_sets` from a survey of its own.
Result<Survey> take_survey(const std::shared_ptr<CallTarget>& target, Millis timeout,
                           bool with_sets = true);

}  // namespace headrace::status
