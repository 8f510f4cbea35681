// The program `headrace`.
#include "tools/cli/commands.h"
#include "tools/cli/cluster/host_command.h"

namespace headrace::cli {
namespace {

constexpr const char* kDescription =
    "Publish events and run durable jobs on a LAN, with no broker.\n\n"
    "For daily use:\n"
    "  headrace status            see whether all is well\n"
    "  headrace console           watch the cluster in a browser\n"
    "  headrace members           list the nodes\n"
    "  headrace queue list        count the jobs of each queue\n"
    "  headrace job list          find jobs\n"
    "  headrace job show ID       see why a job waits or has failed\n"
    "  headrace job retry ID      run a finished job again\n"
    "  headrace job stop ID       stop a waiting or running job\n"
    "  headrace host drain NAME   let a host finish its jobs before maintenance\n"
    "  headrace host resume NAME  let the host take jobs again";

// `ls` and `rm` act on jobs. A plural such as `queues` lists them, unless a subcommand follows.
Arguments without_shortcut(Arguments words) {
  const auto at = words.begin() + static_cast<std::ptrdiff_t>(leading_options(words));
  if (at == words.end()) return words;
  const auto next = std::next(at);
  if (*at == "ls" || *at == "rm") {
    words.insert(at, "job");
  } else if (*at == "jobs" || *at == "queues" || *at == "schedules") {
    const bool alone = next == words.end() || (next->starts_with('-') && *next != "--help");
    if (alone) words.insert(next, "list");
  }
  return words;
}

int run_program(const Arguments& arguments) {
  const auto completion = [](const Arguments& rest) { return run_completion(rest, run_program); };
  const auto manual = [](const Arguments& rest) { return run_manual(rest, run_program); };
  return dispatch(
      "", kDescription,
      {{"node", "run a daemon, which stores jobs and acts on events", run_node, {"daemon"}, "Cluster"},
       {"reload", "make a daemon apply its configuration file", run_reload},
       {"status", "show the troubles, hosts and queues", run_status, {"ping", "info"}},
       {"console", "serve the web console", run_console},
       {"gateway", "serve jobs and events over HTTP, for any language", run_gateway},
       {"members", "list the nodes of the cluster", run_members},
       {"host", "drain, resume, retire or forget a host", run_host},
       {"replicas", "keep jobs on several machines", run_replicas, {"replica"}},
       {"metrics", "print the counters and gauges of a node", run_metrics},
       {"settings", "read and change the settings that all nodes share", run_settings},
       {"store", "back up, restore, check or repair a data directory", run_store},

       {"job", "add, run, find and retry jobs", run_job, {"jobs"}, "Jobs"},
       {"queue", "configure and inspect job queues", run_queue, {"queues"}},
       {"schedule", "add jobs or events at given times", run_schedule, {"schedules"}},
       {"worker", "run the tasks of a Python application", run_worker},

       {"pub", "publish an event", run_pub, {"publish"}, "Events"},
       {"sub", "print events as they arrive", run_sub, {"subscribe"}},
       {"request", "publish an event and wait for replies", run_request},
       {"topics", "list the subscriptions of a node", run_topics},
       {"register", "let a daemon act on events", run_register},
       {"outbox", "inspect and manage undelivered durable events", run_outbox},

       {"pair", "add a machine to a secure cluster with a one-time code", run_pair, {}, "Security"},
       {"keygen", "issue a credential as a file", run_keygen},
       {"keys", "list the issued credentials", run_keys},
       {"revoke", "revoke a credential permanently", run_revoke},
       {"authority", "protect, move or replace the cluster's signing key", run_authority},

       {"bench", "measure Headrace on this machine", launch_bench, {}, "Tools"},
       {"completion", "print a completion script for bash or zsh", completion},
       {"manual", "write the man pages into a folder", manual}},
      without_shortcut(arguments),
      {"headrace node", "headrace job add greet name=Ada", "headrace job run greet -- cat"});
}

}  // namespace
}  // namespace headrace::cli

int main(int argc, char** argv) {
  return headrace::cli::run_main({argv + 1, argv + argc}, headrace::cli::run_program);
}
