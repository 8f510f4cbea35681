// `headrace job`: the commands below it.
#include "tools/cli/commands.h"

namespace headrace::cli {

int run_job(const Arguments& arguments) {
  return dispatch("job", "Add, inspect and run durable jobs.",
{{"add", "add one job, many jobs or a workflow", run_job_add},
{"list", "list jobs", run_job_list},
{"show", "show one job", run_job_show},
{"log", "print or follow the log of a job", run_job_log, {"logs"}},
{"parts", "print the outcomes of a job's parts in a workflow", run_job_parts},
{"wait", "wait for a job, or for all jobs with a tag", run_job_wait},
{"count", "count jobs", run_job_count},
{"stop", "stop waiting or running jobs", run_job_stop, {"cancel"}},
{"remove", "delete finished jobs, or drop unfinished jobs", run_job_remove},
{"retry", "run finished jobs again", run_job_retry},
{"change", "set the priority of waiting jobs, or run delayed jobs now", run_job_change},
{"run", "be a worker that runs a command for each job", run_job_run}},
arguments, {"headrace job add render frame:=7 --tag intro", "headrace job list --failed --everywhere"});
}

}  // namespace headrace::cli
