// `headrace job run`: a worker whose handler is a command.
#include <array>
#include <chrono>
#include <cstdlib>
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/jobs.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/client/follow_node.h"
#include "nodes/client/store_list.h"
#include "nodes/daemon/command_syntax.h"
#include "nodes/daemon/job_consumers.h"
#include "nodes/daemon/service_manager.h"
#include "nodes/runtime/setup.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon/daemon_signals.h"
#include "tools/cli/json.h"
#include "tools/cli/log_options.h"
#include "tools/cli/reach.h"
#include "tools/cli/security_options.h"
#include "tools/cli/table.h"
#include "tools/cli/worker_options.h"
#include "transport/address.h"

namespace headrace::cli {
namespace {

constexpr Millis kAskNodeAgain{250};

void declare_run(Options& options) {
  options.positional("topic");
  options.rest("command");
  options.add()("parallel", number_value(1), "The number of commands that run at once.")(
      "name", text_value("NAME"), "The worker's name. Default: its host's name and two words.")(
      "wait", texts_value("DURATION"),
      "Wait this long for the daemon to answer, and then exit with code 1. Also takes 0 or "
      "\"unlimited\". The last --wait counts. Default: 10s.");
  declare_worker(options);
  options.group("Failures")(
      "retry-on", text_value("CODES"),
      "More exit codes that only fail the attempt, as 75 does: for example 1,3-5, or \"any\".")(
      "no-pause", "Keep receiving jobs after 10 failures in a row, even if other workers succeed.")(
      "allow-omitted",
      "Run the command even if a parameter does not fit into its variable. The command must then "
      "read $HEADRACE_PARAMS_FILE. Default: such a job is given up.");
  options.group("Network")("leaf",
                           "Listen nowhere, and connect only to the stores. A credential with "
                           "the role worker implies this.")(
      "lan", "Listen on all interfaces, and discover nodes on the LAN.")(
      "listen", text_value("ENDPOINT"),
      "The address or interface to listen on. Without --listen and --lan, the worker listens as "
      "its --node does.");
  declare_local_users(options);
  declare_log_options(options, std::getenv("HEADRACE_LOG") != nullptr ? "info" : "warning");
  options.group("Logging")(
      "verbose",
      "Print the start, the time and the duration of each run also to a pipe or "
      "a file, as in a terminal.");
  options.reaches_node();
  options.example(
      "headrace job run render.frame --retry-on 1 -- sh -c 'blender -b shot.blend -f "
      "\"$HEADRACE_PARAM_frame\" >&2'");
}

WallTime run_clock() { return std::chrono::floor<Micros>(std::chrono::system_clock::now()); }

// One write for each line, because several threads print.
void tell_run(const RunningJob& job, const std::string& news) {
  std::cout << format_time(run_clock()) + ' ' + job.id().hex() + ' ' + std::string(job.topic()) +
                   ' ' + news + '\n'
            << std::flush;
}

// Scripts read kPlain and kJson, which have exactly one line for each run, at its end.
enum class RunLines : std::uint8_t { kPlain, kVerbose, kJson };

RunLines run_lines_of(const Options& options) {
  if (options.json()) return RunLines::kJson;
  return options.has("verbose") || stdout_is_terminal() ? RunLines::kVerbose : RunLines::kPlain;
}

JobOutcome run_and_tell(const daemon::JobConsumers::Handler& run, RunningJob& job, RunLines lines) {
  constexpr std::array kWords{"succeeded", "failed", "cancelled", "gave_up", "broke_off"};
  if (lines == RunLines::kVerbose)
    tell_run(job, "started attempt " + std::to_string(job.attempt()));
  const auto started = run_clock();
  const auto began = std::chrono::steady_clock::now();
  auto outcome = run(job);
  const auto took = std::chrono::round<Millis>(std::chrono::steady_clock::now() - began);
  const JobEnd& end = outcome.end();
  const std::string word = kWords.at(static_cast<std::size_t>(end.kind));
  const auto error = end.error.empty() ? "" : ": " + printable(end.error);
  if (lines == RunLines::kJson) {
    std::cout << line({{"id", job.id().hex()},
                       {"topic", std::string(job.topic())},
                       {"attempt", job.attempt()},
                       {"outcome", word},
                       {"error", end.error},
                       {"cannot_run", end.try_elsewhere},
                       {"started", format_rfc3339(started)},
                       {"finished", format_rfc3339(run_clock())},
                       {"seconds", std::chrono::duration<double>(took).count()}}) +
                     '\n'
              << std::flush;
  } else if (lines == RunLines::kVerbose) {
    tell_run(job,
             (end.try_elsewhere ? "cannot_run" : word) + " after " + format_duration(took) + error);
  } else {
    std::cout << job.id().hex() + ' ' + std::string(job.topic()) + ' ' + word + error + '\n'
              << std::flush;
  }
  return outcome;
}

// Tells the user that the worker is open to the network, although no flag has asked for that.
void tell_followed_address(const Node& node, const NodeOptions& chosen) {
  const bool everywhere = transport::Endpoint::parse(chosen.listen).value().is_wildcard();
  std::cerr << "headrace: like the node at " + chosen.join.front() + ", " + node.name() +
                   " listens " + (chosen.insecure ? "in plain text" : "securely") + " on " +
                   (everywhere ? "all interfaces" : "the network") + ", at " + node.endpoint() +
                   "; --listen chooses another address\n";
}

// A systemd unit gives --wait before the options of its user.
Result<Millis> time_to_wait(const Options& options) {
  const auto given = options.all("wait");
  return option_duration("wait", given.empty() ? "10s" : given.back());
}

// Asks the daemon how to join it, until it answers. kClosed: a signal has ended the wait.
Result<NodeOptions> wait_for_daemon(const Options& options, const NodeOptions& given,
                                    client::StoreList& stores, DaemonSignals& signals,
                                    const Log& log) {
  const auto wait = time_to_wait(options);
  if (!wait) return fail(wait.error());
  const auto deadline = std::chrono::steady_clock::now() + *wait;
  const std::string& endpoint = stores.seeds();
  for (bool told = false;; told = true) {
    auto chosen = stores.join(given);
    if (chosen || std::chrono::steady_clock::now() >= deadline) return chosen;
    const Code code = chosen.error().code;
    if (code != Code::kUnreachable && code != Code::kTimeout) return chosen;
    if (!told) {
      log(LogCode::warning("worker.waiting_for_daemon"),
          "the node at " + endpoint + " does not answer yet; waiting " +
              (*wait >= kLongestDuration ? "until it does"
                                         : "up to " + format_duration(*wait) + " (--wait)"));
    }
    if (signals.next(kAskNodeAgain) == DaemonSignals::Wish::kEnd) {
      return fail(Code::kClosed, "the worker was stopped");
    }
  }
}

// Completes `given`, so that it holds the options of the returned node.
Result<Node> join_as_worker(const Options& options, NodeOptions& given, client::StoreList& stores,
                            DaemonSignals& signals, const LogWriter& writer) {
  given.leaf = options.has("leaf");
  given.name = options.text_or_empty("name");
  given.listen = transport::complete_address(options.text_or_empty("listen"));
  const auto client = client_options(options, {}, {});
  if (!client) return fail(client.error());
  given.owner = client->owner;
  given.lan = options.has("lan");
  if (const auto read = read_security(options, given); !read) return fail(read.error());
  const auto chosen = wait_for_daemon(options, given, stores, signals, writer.log());
  if (!chosen) return fail(chosen.error());
  const bool follows = chosen->listen != given.listen;
  given = *chosen;
  const auto daemon = transport::Endpoint::parse(chosen->join.front());
  auto node = runtime::open_node(
      *chosen, {.log = writer.sink(),
                .is_beside_daemon = follows && daemon && daemon->port == transport::kDefaultPort});
  if (!node) return node;
  if (follows) tell_followed_address(*node, *chosen);
  if (node->wait_ready(Millis{30'000} + 4 * stores.time_to_reach())) return node;
  if (const auto valid = runtime::check_credential(*node); !valid) return fail(valid.error());
  if (chosen->leaf) {
    return fail(Code::kUnreachable,
                "no store has admitted this leaf, which has joined through " +
                    chosen->join.front() +
                    "; check that a store runs, and that this machine reaches all its ports "
                    "at the address that `headrace members` shows");
  }
  return fail(
      Code::kUnreachable,
      "the node at " + options.text("node") + " cannot reach this worker at " + node->endpoint() +
          "; check the firewall, or choose another address with --listen or --lan, or pass --leaf");
}

// A leaf listens nowhere, so its commands call the leaf's seeds, or else its other stores.
std::optional<daemon::NodeAccess> access_for_commands(const Node& node, const NodeOptions& chosen,
                                                      const std::string& seeds) {
  if (!chosen.leaf) return std::nullopt;
  auto access = daemon::access_to(node);
  access.endpoint = seeds;
  access.stores = [&node, seeds] {
    auto list = client::pinned_stores(node.members(), seeds);
    list.insert(list.begin(), seeds);
    return client::join_endpoints(list);
  };
  const char* text = std::getenv("HEADRACE_CREDENTIAL");
  if (!access.credential.empty() || text == nullptr) return access;
  const auto found = runtime::find_credential(text);
  if (found && found->credential && found->credential->certificate.role == trust::Role::kWorker)
    access.credential = text;
  return access;
}

// Returns at a signal, or when the node's credential has been revoked.
void wait_for_end(const Node& node, bool is_leaf, client::StoreList& stores, DaemonSignals& signals,
                  const Log& log) {
  bool may_advise = !is_leaf;
  while (signals.next(Millis{1'000}) != DaemonSignals::Wish::kEnd &&
         runtime::check_credential(node)) {
    if (is_leaf) stores.save(node);
    if (const auto advice = may_advise ? client::recommend_leaf(node.members()) : std::nullopt) {
      log(advice->code, advice->text);
      may_advise = false;
    }
  }
}

}  // namespace

int run_job_run(const Arguments& arguments) {
  Options options(
      "job run", "TOPIC [OPTION...] -- COMMAND...",
      "Run a command for each job at a topic or pattern, until SIGINT or SIGTERM.\n\n"
      "The command finds each parameter in $HEADRACE_PARAM_name, and the payload on its standard "
      "input. Its standard output becomes the result, and its standard error becomes the job's "
      "log. To report progress, it writes a line such as \"headrace-progress: 40/64\" to standard "
      "error.\n\n"
      "The command's exit code decides the outcome:\n"
      "  0          The job has succeeded.\n"
      "  75         The attempt has failed, and the job is retried.\n"
      "  126, 127   This worker cannot run the job, so other workers try it.\n"
      "  any other  The job is given up, unless --retry-on names the code.");
  declare_run(options);
  if (const auto code = options.parse(arguments)) return *code;
  if (!options.has("command")) return options.wrong("COMMAND is missing");
  if (const auto good = daemon::check_variables_are_expanded(options.all("command")); !good)
    return options.wrong(good.error().message);
  const auto parallel = options.number("parallel", 1, limits::kParallel);
  if (!parallel) return options.wrong(parallel.error().message);
  NodeOptions chosen;
  const auto drain = read_worker(options, chosen);
  if (!drain) return options.wrong(drain.error().message);

  const auto retry_on = options.has("retry-on") ? daemon::parse_exit_codes(options.text("retry-on"))
                                                : daemon::ExitCodes{};
  if (!retry_on) return options.wrong("option --retry-on: " + retry_on.error().message);
  LogWriter writer;
  if (const auto good = writer.apply(options); !good) return options.wrong(good.error().message);

  DaemonSignals signals;
  daemon::ServiceManager manager;
  client::StoreList stores(node_to_reach(options), {});
  auto node = join_as_worker(options, chosen, stores, signals, writer);
  if (!node) return node.error().code == Code::kClosed ? kDone : ended(options, node.error());
  writer.set_node(node->name());
  auto command = options.all("command");
  auto program = daemon::find_program(command.front());
  if (!program) return ended(options, program.error());
  command.front() = std::move(*program);
  daemon::JobConsumers consumers(*node, access_for_commands(*node, chosen, stores.seeds()));
  const auto handler =
      [run = consumers.command(std::move(command), {*retry_on, options.has("allow-omitted")}),
       lines = run_lines_of(options)](RunningJob& job) { return run_and_tell(run, job, lines); };
  const ConsumerOptions how{.parallel = static_cast<unsigned>(*parallel),
                            .pause_when_failing = !options.has("no-pause"),
                            .kills_work = true};
  if (const auto added = consumers.add(options.text("topic"), handler, how); !added)
    return ended(options, added.error());
  std::cerr << "headrace: " + node->name() + " runs the jobs at " + options.text("topic") + '\n';
  auto watcher = manager.watch(*node);
  manager.ready(node->name() + " runs the jobs at " + options.text("topic"));
  wait_for_end(*node, chosen.leaf, stores, signals, writer.log());
  manager.stopping("Waiting for running jobs");
  signals.end_at_the_next([] {});
  const auto rest = consumers.drain(*drain);
  watcher = {};
  const auto credential = runtime::check_credential(*node);
  constexpr Millis kShortestClose{5000};
  const auto closed = node->close(std::max(rest, kShortestClose));
  if (!credential) return failure(credential.error());
  return closed ? kDone : failure(closed.error());
}

}  // namespace headrace::cli
