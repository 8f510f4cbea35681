// `headrace job run`: a worker whose handler is a command.
#include <array>
#include <iostream>

#include "core/base/utf8.h"
#include "headrace/limits/jobs.h"
#include "nodes/daemon/job_consumers.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon_signals.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/security_options.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"

namespace headrace::cli {
namespace {

void declare_run(Options& options) {
  options.positional("topic");
  options.rest("command");
  auto add = options.add();
  add("parallel", number_value(1), "commands that run at once");
  add("name", text_value("NAME"), "of this worker's node");
  declare_worker(options);
  add("lan", "Listen on all interfaces, and discover nodes on the LAN.");
  add("listen", text_value("ENDPOINT"),
      "The address or interface to listen on. Without --listen and --lan, the worker listens as "
      "its --node does.");
  declare_local_users(options);
  options.reaches_node();
}

// One write a line: they come from several threads.
void tell_outcome(const RunningJob& job, const JobEnd& end, bool json) {
  constexpr std::array kWords{"succeeded", "failed", "cancelled", "gave_up", "broke_off"};
  const std::string word = kWords.at(static_cast<std::size_t>(end.kind)), topic(job.topic());
  const auto text = json ? line({{"id", job.id().hex()},
                                 {"topic", topic},
                                 {"attempt", job.attempt()},
                                 {"outcome", word},
                                 {"error", end.error}})
                         : job.id().hex() + ' ' + topic + ' ' + word +
                               (end.error.empty() ? "" : ": " + printable(end.error));
  std::cout << text + '\n' << std::flush;
}

// Tells the user that the worker is open to the network, although no flag has asked for that.
void tell_followed_address(const Node& node, const NodeOptions& chosen) {
  const bool everywhere = transport::Endpoint::parse(chosen.listen).value().is_wildcard();
  std::cerr << "headrace: like the node at " + chosen.join.front() + ", " + node.name() +
                   " listens " + (chosen.insecure ? "in plain text" : "securely") + " on " +
                   (everywhere ? "all interfaces" : "the network") + ", at " + node.endpoint() +
                   "; --listen chooses another address\n";
}

Result<Node> join_as_worker(const Options& options, NodeOptions given) {
  given.name = options.text_or_empty("name");
  given.listen = options.text_or_empty("listen");
  given.lan = options.has("lan");
  if (const auto read = read_security(options, given); !read) return fail(read.error());
  const auto chosen = options_to_join(node_to_reach(options), given);
  if (!chosen) return fail(chosen.error());
  auto node = Node::open(*chosen);
  if (!node) return node;
  if (chosen->listen != given.listen) tell_followed_address(*node, *chosen);
  if (node->wait_ready(Millis{10'000})) return node;
  return fail(Code::kUnreachable,
              "the node at " + options.text("node") + " cannot reach this worker at " +
                  node->endpoint() +
                  "; check the firewall, or choose another address with --listen or --lan");
}

}  // namespace

int run_job_run(const Arguments& arguments) {
  Options options(
      "job run", "TOPIC [OPTION...] -- COMMAND...",
      "Runs a command for each job at a topic or pattern, until SIGINT or SIGTERM.\n"
      "Parameters are in $HEADRACE_PARAM_name, the payload is on standard input. What it prints\n"
      "is the result; exit code 0 is success, 75 has it tried again, any other gives it up.");
  declare_run(options);
  if (const auto code = options.parse(arguments)) return *code;
  if (!options.has("command")) return options.wrong("COMMAND is missing");
  const auto parallel = options.number("parallel", 1, limits::kParallel);
  if (!parallel) return options.wrong(parallel.error().message);
  NodeOptions chosen;
  const auto drain = read_worker(options, chosen);
  if (!drain) return options.wrong(drain.error().message);

  DaemonSignals signals;
  auto node = join_as_worker(options, std::move(chosen));
  if (!node) return ended(options, node.error());
  daemon::JobConsumers consumers(*node);
  const auto command = consumers.command(options.all("command"));
  if (!command) return ended(options, command.error());
  const auto handler = [run = *command, json = options.json()](RunningJob& job) {
    auto outcome = run(job);
    tell_outcome(job, outcome.end(), json);
    return outcome;
  };
  if (const auto added =
          consumers.add(options.text("topic"), handler, static_cast<unsigned>(*parallel));
      !added)
    return ended(options, added.error());
  std::cerr << "headrace: " + node->name() + " runs the jobs at " + options.text("topic") + '\n';
  while (signals.next(Millis{60'000}) != DaemonSignals::Wish::kEnd) continue;
  signals.end_at_the_next([] {});
  consumers.drain(*drain);
  const auto closed = node->close();
  return closed ? kDone : failure(closed.error());
}

}  // namespace headrace::cli
