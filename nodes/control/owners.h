// What JobControl and Queues ask of the owners of a cluster, one after the other, on the caller's thread.
#pragma once

#include <functional>

#include "nodes/control/call_target.h"

namespace headrace::control {

// To the node.
struct Line {
  std::weak_ptr<CallTarget> target;
  Millis timeout;

  template <typename Call>
  Result<typename Call::Answer> operator()(Call call) const {
    const auto alive = target.lock();
    if (!alive) return fail(Code::kClosed, "the node is closed");
    return ask(*alive, std::move(call), timeout);
  }
};

// Gives those that are away, or did not answer `use` while another did. Not `everywhere`: the node's own, with an id of
// zero.
Result<std::vector<OwnerInfo>> each_owner(const Line& ask, bool everywhere,
                                          const std::function<Result<void>(const OwnerInfo&)>& use);

// The online node with a store that has this name or ID. kNotFound, kUnreachable, kInvalid.
Result<NodeId> owner_named(const Line& ask, const std::string& name);

// Which owner nodes a search has not covered. See JobPage.
struct Uncovered {
  std::vector<OwnerInfo> away{};
  bool partial = false;
};
// Calls `use` with a query for each owner node that the filter covers. The query has no `detail` yet.
Result<Uncovered> each_query(const Line& ask, const JobFilter& filter,
                             const std::function<Result<void>(JobQuery)>& use);

// Up to the filter's limit, in as many calls as that takes. `query` is left behind the last of them.
Result<FoundJobs> find_at(const Line& ask, JobFilter filter, JobQuery& query);

using How = call::ChangeJobs::How;
// What is to be done with a job, if anything.
using Choose = std::optional<How> (*)(const JobInfo& job);
// Changes 1 to limits::kChangedJobs jobs of one owner node, and adds the outcome to `tally`.
Result<void> change_page(const Line& ask, const std::vector<JobInfo>& jobs, Choose choose,
                         JobTally& tally);
Result<JobTally> change_all(const Line& ask, JobFilter filter, Choose choose);

// kNotFound if nothing was `found` in a queue that is not there; one that was removed may have a history.
Result<void> check_queue(const Line& ask, const JobFilter& filter, bool found);

}  // namespace headrace::control
