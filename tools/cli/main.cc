// The program `headrace`.
#include <iostream>

#include "tools/bench/bench_command.h"
#include "tools/cli/commands.h"
#include "transport/standard_streams.h"

int main(int argc, char** argv) {
  using namespace headrace::cli;
  headrace::transport::fill_standard_streams();
  const int code = dispatch(
      "", "Events and durable jobs between programs on a LAN, with no broker to run.",
      {{"node", "run a node until interrupted", run_node},
       {"worker", "run the tasks of a Python application", run_worker},
       {"pub", "publish an event", run_pub},
       {"sub", "print events as they come", run_sub},
       {"request", "publish an event and wait for answers", run_request},
       {"members", "list the nodes of the cluster", run_members},
       {"metrics", "print the counters and gauges of a node", run_metrics},
       {"topics", "list what a node holds registered", run_topics},
       {"job", "add durable jobs, run them, and look after them", run_job},
       {"queue", "say how jobs run, and see how they stand", run_queue},
       {"schedule", "make jobs and events at times by the clock", run_schedule},
       {"outbox", "see and steer the durable events that a node keeps", run_outbox},
       {"register", "let a daemon act on events", run_register},
       {"settings", "read and change what all nodes share", run_settings},
       {"store", "back up, check or repair what a node keeps", run_store},
       {"pair", "add a machine to a secure cluster with a one-time code", run_pair},
       {"keygen", "issue a credential as a file", run_keygen},
       {"keys", "list the issued credentials", run_keys},
       {"revoke", "revoke a credential permanently", run_revoke},
       {"bench", "measure this machine", headrace::bench::run_bench}},
      {argv + 1, argv + argc});
  if (std::cout.flush() || code != kDone) return code;
  return failure({headrace::Code::kInternal, "cannot write the output"});
}
