// Changes many jobs: a page that the caller has read, or all jobs that match a filter. Each function
// blocks in its CallChannel.
#pragma once

#include "core/control/call_channel.h"
#include "core/control/job_change.h"

namespace headrace::control {

// Changes 1 to limits::kChangedJobs jobs of one owner node, and adds the outcome to `tally`.
Result<void> change_page(CallChannel& ask, const std::vector<JobInfo>& jobs, const Choose& choose,
                         JobTally& tally, const ChangeOptions& options = {});

// kWorkflows is for changes that end jobs. It ends the selected parents before their parts. It also
// stops the other jobs of each workflow whose root is ended now, or was ended by an earlier call that
// failed halfway.
// kOnePass is like kJobs, but can miss the jobs that move between owners meanwhile.
enum class Scope : std::uint8_t { kWorkflows, kJobs, kOnePass };
// Unless the scope is kOnePass, `choose` may be called several times for a job.
Result<JobTally> change_all(CallChannel& ask, JobFilter filter, const Choose& choose,
                            Scope scope = Scope::kJobs, const ChangeOptions& options = {});

}  // namespace headrace::control
