// The commands of the program `headrace`, one file each.
#pragma once

#include "tools/cli/help_page.h"

namespace headrace::cli {

int run_node(const Arguments& arguments);
int run_reload(const Arguments& arguments);
int run_pub(const Arguments& arguments);
int run_request(const Arguments& arguments);
int run_sub(const Arguments& arguments);
int run_status(const Arguments& arguments);
int run_gateway(const Arguments& arguments);
int run_gateway_token(const Arguments& arguments);
int run_console(const Arguments& arguments);
int run_members(const Arguments& arguments);
int run_metrics(const Arguments& arguments);
int run_topics(const Arguments& arguments);
int run_job(const Arguments& arguments);
int run_job_add(const Arguments& arguments);
int run_job_list(const Arguments& arguments);
int run_job_show(const Arguments& arguments);
int run_job_parts(const Arguments& arguments);
int run_job_wait(const Arguments& arguments);
int run_job_count(const Arguments& arguments);
int run_job_stop(const Arguments& arguments);
int run_job_remove(const Arguments& arguments);
int run_job_retry(const Arguments& arguments);
int run_job_change(const Arguments& arguments);
int run_job_run(const Arguments& arguments);
int run_job_log(const Arguments& arguments);
int run_worker(const Arguments& arguments);
int run_queue(const Arguments& arguments);
int run_schedule(const Arguments& arguments);
int run_outbox(const Arguments& arguments);
int run_register(const Arguments& arguments);
int run_register_add(const Arguments& arguments);
int run_register_list(const Arguments& arguments);
int run_register_remove(const Arguments& arguments);
int run_settings(const Arguments& arguments);
int run_store(const Arguments& arguments);
int run_replicas(const Arguments& arguments);
int run_pair(const Arguments& arguments);
int run_keygen(const Arguments& arguments);
int run_keys(const Arguments& arguments);
int run_revoke(const Arguments& arguments);
int run_authority(const Arguments& arguments);
int run_completion(const Arguments& arguments, const Program& program);
int run_manual(const Arguments& arguments, const Program& program);

// Replaces this process with `headrace-bench`. During all_help_pages(), collects its pages instead.
int launch_bench(const Arguments& arguments);
// For `headrace-bench`: runs `benchmarks`, or prints their pages if launch_bench() asks for those.
int serve_launcher(const Arguments& arguments, const Program& benchmarks);

}  // namespace headrace::cli
