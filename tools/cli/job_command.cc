// `headrace job`: the commands below it.
#include "tools/cli/commands.h"

namespace headrace::cli {

int run_job(const Arguments& arguments) {
  return dispatch("job", "Durable jobs: each runs until it has one outcome.",
                  {{"add", "store a job; it will run", run_job_add},
                   {"list", "list jobs, oldest first", run_job_list},
                   {"show", "show one job", run_job_show},
                   {"wait", "wait for a job's end, and print its result", run_job_wait},
                   {"count", "count jobs", run_job_count},
                   {"stop", "stop jobs that wait or run", run_job_stop},
                   {"remove", "drop jobs, or take them out of the history", run_job_remove},
                   {"retry", "give jobs that have ended a new life", run_job_retry},
                   {"run", "be a worker: run a command for each job", run_job_run}},
                  arguments);
}

}  // namespace headrace::cli
