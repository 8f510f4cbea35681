// LookupHint: what a node adds to the answer NotFound, so that the caller searches the right owners.
//
// Membership reaches the nodes at different times. A job can therefore be at an owner of which the
// caller has not heard yet.
#pragma once

#include <vector>

#include "core/call/calls.h"
#include "core/context/node_context.h"

namespace headrace {

struct LookupHint {
  static constexpr std::size_t kOwners = 32;

  bool jobs_travel = false;
  std::vector<NodeId> owners{};  // The online owners that came online last, without the sender.
  // A node without a store cannot know these owners. The second list includes forgotten owners.
  std::vector<NodeId> offline{}, retired{};

  static LookupHint of(const NodeContext& node, const std::vector<OwnerInfo>& all);

  void fields(auto& f) {
    f.flag(jobs_travel).ids(owners, kOwners);
    f.later_if(!offline.empty() || !retired.empty(),
               [&] { f.ids(offline, kOwners).ids(retired, kOwners); });
  }
};

// The job that a GetJob or a WaitJob asks for.
inline const JobId& job_of(const call::Any& question) {
  const auto* get = std::get_if<call::GetJob>(&question);
  return get != nullptr ? get->id : std::get<call::WaitJob>(question).id;
}

// The job IDs that a store makes begin with the first half of its node's ID.
inline bool has_made(const NodeId& owner, const JobId& job) { return owner.high() == job.high(); }

}  // namespace headrace
