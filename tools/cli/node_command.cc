// `headrace node`: a daemon.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>
#include <thread>

#include "nodes/daemon/daemon.h"
#include "nodes/daemon/job_consumers.h"
#include "nodes/daemon/node_file.h"
#include "nodes/daemon/relays.h"
#include "nodes/runtime/setup.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon_signals.h"
#include "tools/cli/database_options.h"
#include "tools/cli/json.h"
#include "tools/cli/node_options.h"
#include "tools/cli/queue_report.h"
#include "tools/cli/reach.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"
#include "transport/file_limit.h"

namespace headrace::cli {
namespace {

constexpr Millis kDrain{5000};
constexpr Millis kStopWithin{1000};  // of actions that are told to stop after the drain
constexpr Millis kLook{1000};  // for registrations that could not be made so far

void print_line(const std::string& text) {
  const auto now = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  // One write a line: notes come from several threads.
  std::cerr << format_rfc3339(now) + ' ' + text + '\n';
}

void print_note(LogCode /*code*/, const std::string& text) { print_line(text); }

// The usual port, or a free one if that is taken and nobody asked for it.
Result<Node> open(NodeOptions node, bool any_port, runtime::Service service) {
  const runtime::InternalOptions internal{.service = std::move(service)};
  node.note = [](const NodeNote& note) { print_line(note.text); };
  auto opened = runtime::open_node(node, internal);
  if (opened || !any_port || opened.error().code != Code::kInUse) return opened;
  // It was the data directory that is in use, if this fails likewise.
  auto endpoint = transport::Endpoint::parse(node.listen).value();
  endpoint.port = 0;
  node.listen = endpoint.text();
  return runtime::open_node(std::move(node), internal);
}

// Warns about a set-up that works, but probably not as the operator expects.
void warn_at_start(const Options& options, const Node& node) {
  const auto bound = transport::Endpoint::parse(node.endpoint());
  if (!options.has("listen") && bound && bound->port != kDaemonPort) {
    print_note(LogCode::warning("daemon.port_taken"),
               "port " + std::to_string(kDaemonPort) + " is taken, so commands reach this daemon "
               "only with --node " + node.endpoint() + " or $HEADRACE_NODE");
  }
  if (options.has("insecure") && options.has("allow-exec")) {
    print_note(LogCode::warning("daemon.insecure_exec"),
               "with --insecure and --allow-exec, anyone who can reach this daemon over the network "
               "can run commands as its user; run `headrace pair`, and leave out --insecure");
  }
}

void print_ready(const Node& node, const std::string& data, bool json) {
  if (json) {
    std::cout << line({{"name", node.name()},
                       {"id", node.id().hex()},
                       {"data", data},
                       {"listen", node.endpoint()}})
              << std::endl;
  } else {
    // Scripts take what is behind `listen=`, to the end of the line.
    std::cout << "ready name=" << node.name() << " id=" << node.id().hex()
              << " listen=" << node.endpoint() << "\ndata=" << data << std::endl;
  }
}

// What is new, has another value, or stands there no more.
std::vector<daemon::FileOption> changed(const std::vector<daemon::FileOption>& before,
                                        const std::vector<daemon::FileOption>& after) {
  std::vector<daemon::FileOption> found;
  const auto add_others = [&found](const auto& of, const auto& than, bool by_value) {
    for (const auto& option : of) {
      const bool same = std::any_of(than.begin(), than.end(), [&](const auto& other) {
        return other.name == option.name && (!by_value || other.values == option.values);
      });
      if (!same) found.push_back(option);
    }
  };
  add_others(after, before, true);
  add_others(before, after, false);
  return found;
}

// What was set while it ran is not undone by a start, unless that is asked for.
Result<void> declare_queues(const Node& node, const daemon::NodeFile& file, bool replace) {
  for (auto [name, wanted] : file.queues) {
    auto has = node.queues().declare(name, wanted, replace);
    if (!has) return fail(has.error());
    for (const auto* state : {"suspended", "draining"}) has->erase(state), wanted.erase(state);
    if (options_text(*has) == options_text(wanted)) continue;
    print_note(LogCode::warning("daemon.queue_options_differ"),
               "queue " + name +
               " keeps the cluster's options (pass --set to apply the file's); the cluster has:" +
               options_text(*has) + "; the file says:" + options_text(wanted));
  }
  return {};
}

// Also if it has none: those that it had are ended.
Result<void> declare_schedules(const Node& node, const Options& options, const daemon::NodeFile& file) {
  if (!options.has("config")) return {};
  // Links are not followed: one may lead to each new version of the file.
  std::error_code unknown;
  const auto path = std::filesystem::absolute(options.text("config"), unknown).lexically_normal();
  if (unknown) return fail(Code::kInvalid, "option --config: " + unknown.message());
  const auto declared = node.schedules().declare_file(path.string(), file.schedules);
  if (declared) return {};
  const auto why = "the schedules of " + path.string() + ": " + declared.error().message;
  if (!file.schedules.empty()) return fail(declared.error().code, why);
  print_note(LogCode::warning("daemon.schedules_not_removed"), why);
  return {};
}

bool are_alike(const std::vector<daemon::Declared>& some, const std::vector<daemon::Declared>& others) {
  const auto same_setting = [](const auto& a, const auto& b) { return a.key == b.key && a.text == b.text; };
  return std::ranges::equal(some, others, [&](const auto& a, const auto& b) {
    return a.topic == b.topic && a.action == b.action && std::ranges::equal(a.settings, b.settings, same_setting);
  });
}

// Its registrations, queues and schedules are then as the file says. All else is settled when the daemon starts.
void read_again(const Arguments& arguments, const daemon::NodeFile& first, daemon::Daemon& daemon, const Node& node) {
  Options options("node", "", "");
  declare_node(options);
  if (options.parse(arguments)) return;  // it was taken before
  if (!options.has("config")) {
    return print_note(LogCode::warning("daemon.no_config_file"),
                      "SIGHUP: there is no file to read again; the option --config names one");
  }
  auto file = read_config(options);
  if (!file) {
    return print_note(LogCode::warning("daemon.config_invalid"),
                      file.error().message + "; the configuration is unchanged");
  }
  for (const auto& option : changed(first.options, file->options)) {
    print_note(LogCode::warning("daemon.restart_needed"),
               option.where + option.name +
               " has changed; restart the daemon to apply the change");
  }
  if (!are_alike(first.consumers, file->consumers))
    print_note(LogCode::warning("daemon.restart_needed"),
               "[[consume]] has changed; restart the daemon to apply the change");
  if (!are_alike(first.relays, file->relays))
    print_note(LogCode::warning("daemon.restart_needed"),
               "[[relay]] has changed; restart the daemon to apply the change");
  if (const auto declared = declare_queues(node, *file, options.has("set")); !declared)
    print_note(LogCode::warning("daemon.config_not_applied"), declared.error().message);
  if (const auto declared = declare_schedules(node, options, *file); !declared)
    print_note(LogCode::warning("daemon.config_not_applied"), declared.error().message);
  daemon.declare_anew(std::move(file->registrations));
}

int hand_over(Node& node, const Options& options, Millis drain) {
  const bool retire = options.has("retire");
  const auto jobs = node.hand_over({options.has("heir") ? options.text("heir") : "", retire, drain});
  if (!jobs) return failure(jobs.error());
  std::cout << (options.json() ? line({{"handed_over", *jobs}, {"retired", retire}})
                               : "handed over " + std::to_string(*jobs) + " jobs" + (retire ? ", and retired" : ""))
            << std::endl;
  return kDone;
}

// It serves nobody meanwhile, and a signal may end it at any point.
int retire(NodeOptions chosen, const std::filesystem::path& data, const Options& options, Millis drain) {
  if (std::error_code unknown; !std::filesystem::exists(data / "db", unknown)) {
    return failure({Code::kNotFound, "there is no node to retire in " + data.string()});
  }
  auto node = open(std::move(chosen), !options.has("listen"), {});
  return node ? hand_over(*node, options, drain) : failure(node.error());
}

// False if an action does not stop, as one that writes to a pipe which nobody reads.
bool stop_in_time(daemon::Daemon& daemon) {
  std::packaged_task<void()> stop([&daemon] { daemon.stop(kDrain); });
  const auto stopped = stop.get_future();
  std::thread(std::move(stop)).detach();
  return stopped.wait_for(kDrain + kStopWithin) == std::future_status::ready;
}

}  // namespace

int run_node(const Arguments& arguments) {
  Options options("node", "[OPTION...]",
                  "Runs a node until SIGINT or SIGTERM; prints a line when it is ready, and where its data is.\n"
                  "SIGHUP has it read the registrations, queues and schedules of its file again.");
  declare_node(options);
  if (const auto code = options.parse(arguments)) return *code;
  const auto typed_databases = options.all("database");  // before the file adds its own
  const auto file = read_config(options);
  if (!file) return options.wrong(file.error().message);
  auto chosen = node_options(options);
  if (!chosen) return options.wrong(chosen.error().message);
  const auto drain = read_worker(options, *chosen);
  if (!drain) return options.wrong(drain.error().message);
  auto relays = relays_of(options, *file);
  if (!relays) return options.wrong(relays.error().message);
  const auto checked = runtime::make_setup(*chosen, {});
  if (!checked) return options.wrong(checked.error().message);
  const auto data = checked->options.data;
  transport::raise_file_limit();  // for its peers and clients
  if (options.has("retire")) return retire(std::move(*chosen), data, options, *drain);
  DaemonSignals signals;
  const daemon::DaemonOptions of_daemon{.logs = data / "log",
                                        .sendmail = options.text("sendmail"),
                                        .allow_exec = options.has("allow-exec"),
                                        .note = print_note};
  const auto daemon = std::make_shared<daemon::Daemon>(of_daemon);
  auto node = open(std::move(*chosen), !options.has("listen"), daemon->service());
  if (!node) return failure(node.error());
  warn_at_start(options, *node);
  daemon::JobConsumers consumers(*node);
  auto started = declare_queues(*node, *file, options.has("set"));
  if (started) started = daemon->start(*node, file->registrations);
  for (const auto& consumer : file->consumers) {
    if (started) started = consumers.add(consumer, of_daemon);
  }
  if (started) started = declare_schedules(*node, options, *file);
  if (started) started = relays->start(*node, print_note);
  if (!started) {
    daemon->stop(Millis{0});
    if (!relays->stop(kDrain)) std::_Exit(ended(options, started.error()));
    return ended(options, started.error());
  }
  warn_of_typed_passwords(typed_databases, print_note);
  print_ready(*node, data.string(), options.json());
  for (auto wish = signals.next(kLook); wish != DaemonSignals::Wish::kEnd;
       wish = signals.next(kLook)) {
    if (wish == DaemonSignals::Wish::kReadAgain) read_again(arguments, *file, *daemon, *node);
    daemon->try_again();
  }
  signals.end_at_the_next([daemon] { daemon->stop_now(kStopWithin); });
  const bool relayed = relays->stop(kDrain);
  consumers.drain(*drain);
  const bool stopped = stop_in_time(*daemon);  // its actions use the node
  const int handed = options.has("hand-over") ? hand_over(*node, options, *drain) : kDone;
  const auto closed = node->close(kDrain);
  const int code = closed ? handed : failure(closed.error());
  if (stopped && relayed && closed) return code;
  if (!relayed)
    print_note(LogCode::warning("daemon.relay_abandoned"),
               "a relay is still waiting for its database; exiting without it");
  if (!stopped)
    print_note(LogCode::warning("daemon.action_abandoned"),
               "an action did not stop in time; exiting without it");
  std::_Exit(code);  // destructors would wait for what still runs
}

}  // namespace headrace::cli
