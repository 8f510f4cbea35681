// What the routes for queues, jobs and failures share. Any thread.
#pragma once

#include "tools/cli/jobs/job_report.h"
#include "tools/console/routes.h"

namespace headrace::console {

Result<JobId> parse_whole_job_id(const std::string& text);  // kInvalid.

// The parameters that requested_job_filter() reads, and then the `further` parameters.
Parameters job_filter_names(const Parameters& further = {});
// The filter that the request's parameters describe. It covers all owner nodes. kInvalid.
Result<JobFilter> requested_job_filter(const Request& request);

// The names of the cluster's members. Blocks.
cli::JobNodeNames member_names(const Request& request);

// add_job_routes() calls these functions.
void add_queue_routes(Routes& routes);
void add_selection_routes(Routes& routes);
void add_tag_routes(Routes& routes);
void add_failure_routes(Routes& routes);

}  // namespace headrace::console
