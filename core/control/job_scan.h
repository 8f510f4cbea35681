// Visits all jobs that match a filter, page by page, even while jobs move between the owners.
//
// A job that arrives at an owner gets a new, higher number there. After a first round over all jobs,
// each further round therefore reads only the numbers that are new since the previous round. Such a
// round can miss a job only if the job has arrived and left again, and each owner reports up to which
// number that has happened (FoundJobs::passed_below). The scan ends after a round without such a job.
#pragma once

#include "core/control/owner_search.h"

namespace headrace::control {

struct JobScan {
  JobFilter filter;            // Its limit is the size of a page.
  bool follows_moves = false;  // If false, the scan has only one round.
  // Gets each page, in brief detail, and returns whether it has tried to change a job. That job may
  // have left just before the change, so another round follows. A job can appear more than once.
  std::function<Result<bool>(const std::vector<JobInfo>&)> visit;
  // Gets the ID of each owner that has answered, before the owner's pages of each round.
  std::function<Result<void>(const NodeId&)> on_owner{};
};

struct ScanResult {
  Uncovered uncovered;
  bool may_have_missed_jobs = false;  // Jobs have kept moving for the channel's whole timeout.
};

Result<ScanResult> scan_jobs(CallChannel& ask, const JobScan& scan);

}  // namespace headrace::control
