// The operations of JobControl and Queues that ask several owners, as their public headers describe
// them. A command that makes several of these calls passes the same FanOut to each, and so waits for
// a silent owner only once.
#pragma once

#include <string>

#include "nodes/control/fan_out.h"

namespace headrace::control {

Result<JobPage> search_jobs(FanOut& nodes, const JobFilter& filter, bool without_tenant = false,
                            bool only_roots = false);
Result<JobTally> count_jobs(FanOut& nodes, const JobFilter& filter, bool without_tenant = false);

Result<QueueReport> list_queues(FanOut nodes);
Result<QueueReport> show_queue(FanOut nodes, const std::string& name);

}  // namespace headrace::control
