// The members of a cluster together with its leaves. Only the stores know the leaves, and each store
// knows only those that have reached it, so the lists of all live stores are merged.
//
// Each function blocks the caller's thread, which must not be the node's loop.
#pragma once

#include <map>
#include <vector>

#include "headrace/member.h"
#include "nodes/control/fan_out.h"

namespace headrace::control {

// A store that is frozen delays a list of members by this time.
inline constexpr Millis kStoresListWithin{2'000};

struct MemberSurvey {
  // The list of the node that was asked, which begins with that node, and then the nodes that only
  // other stores know. A leaf has the best state that any store reports.
  std::vector<Member> members{};
  std::map<NodeId, std::vector<Member>> lists{};  // Of each store that has answered.
  std::vector<Member> silent{};  // The live stores that may have leaves, and have not answered.
};

// Adds a call for each live store in `survey.members` to the round of `nodes`. The survey is
// complete after the round. Meanwhile `survey.members` grows, so keep no reference into it.
void ask_for_leaves(FanOut& nodes, MemberSurvey& survey);

// Fails only if the node behind `ask` does not answer. The stores get `store_timeout`.
Result<MemberSurvey> survey_members(const Line& ask, Millis store_timeout = kStoresListWithin);

// The error for a name that no list has, while `store` has not answered.
Error unknown_leaves(const Member& store);

// For a caller that looks for one node. Asks the stores only if the node behind `ask` lists no live
// member for which `is_wanted` is true. Fails with kTimeout if only a silent store could know it.
Result<std::vector<Member>> members_including(const Line& ask,
                                              const std::function<bool(const Member&)>& is_wanted);

}  // namespace headrace::control
