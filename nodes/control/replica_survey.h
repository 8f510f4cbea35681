// Finds the replica sets of a cluster by asking their hosts. Any thread except the node's loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/member.h"
#include "headrace/replicas.h"
#include "nodes/control/fan_out.h"

namespace headrace::control {

// A member that does not answer within this time counts as offline.
inline constexpr Millis kReplicaAnswersWithin{1'500};

struct SurveyedSet {
  ReplicaSetInfo info{};
  call::ReplicaView view{};  // The most recent view. Its state is kNone if no host has answered.

  bool has_primary() const { return view.state == call::ReplicaView::State::kPrimary; }
};

struct ReplicaSurvey {
  std::vector<Member> members{};
  std::map<NodeId, call::ReplicaView> views{};  // Of each node that has answered.
  std::vector<SurveyedSet> sets{};              // Sorted by name.
  std::vector<std::string> silent{};            // The live stores that have given no view.

  // Each of these returns null if there is none.
  const Member* member(const NodeId& id) const;
  const call::ReplicaView* view(const NodeId& node) const;
  const call::ReplicaView* view(const NodeId& host, const NodeId& set) const;
  const SurveyedSet* set(const NodeId& id) const;
};

// Whether the member is the node of a replica set.
bool is_set_node(const Member& member);
inline bool has_advert(const Member& member) { return member.protocol_level != 0; }
// "a", "a and b", or "a, b and c".
std::string listed_names(const std::vector<std::string>& names);

// Asks all live members with a store at once. Fails only if the target's own node does not answer
// or refuses the caller, or if the thread is interrupted.
Result<ReplicaSurvey> survey_replicas(FanOut nodes);
// The sets of such a survey.
Result<std::vector<ReplicaSetInfo>> list_replica_sets(FanOut nodes);
// Those `offline` owners that may have unfinished jobs. Any owner may have accepted jobs after its
// last report, except a host of a working replica set, which stores new jobs in its set.
std::vector<OwnerInfo> owners_with_hidden_jobs(FanOut nodes, std::vector<OwnerInfo> offline);

// The two steps of a survey, for a caller that has the members and asks other questions in the same
// round. Call nodes.wait() between the steps. `known` is the list of owners, if it has been asked for.
void ask_for_replica_views(FanOut& nodes, ReplicaSurvey& survey);
void find_replica_sets(const Line& ask, ReplicaSurvey& survey,
                       std::optional<Result<QueueView>> known = {});

}  // namespace headrace::control
