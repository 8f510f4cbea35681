// Sums up the waiting parents of an owner for `headrace status`. The time that this takes does not
// depend on the number of jobs.
#pragma once

#include "core/call/workflow/report.h"
#include "core/job/owner/tables/workflow_table.h"
#include "core/job/queues/queues.h"

namespace headrace::job {

call::WorkflowReport report_workflows(const WorkflowTable& table, Queues& queues);

}  // namespace headrace::job
