#include "tools/cli/daemon/node_run.h"
#include "core/base/timers/shutdown.h"
#include "nodes/client/default_node.h"
#include "nodes/daemon/service_manager.h"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <iostream>
#include <thread>

#include "core/base/words.h"
#include "nodes/daemon/daemon.h"
#include "nodes/daemon/host_service.h"
#include "nodes/daemon/http/monitor.h"
#include "nodes/daemon/job_consumers.h"
#include "nodes/runtime/setup.h"
#include "tools/cli/daemon/daemon_signals.h"
#include "tools/cli/daemon/last_start.h"
#include "tools/cli/daemon/node_declarations.h"
#include "tools/cli/daemon/node_leaving.h"
#include "tools/cli/daemon/node_reload.h"
#include "tools/cli/daemon/reload_calls.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "transport/address.h"
#include "transport/listening/local_users.h"

namespace headrace::cli {

namespace {

constexpr Millis kStopWithin{1000};  // For actions that are stopped after the drain.
constexpr Millis kLook{1000};        // Between retries of inactive registrations.

// A firewall that admits only the usual ports would block a port that the node has chosen instead.
void warn_of_moved_ports(const NodePlan& plan, const Node& node, const Log& log) {
  if (plan.listen.is_loopback() || plan.listen.port == 0) return;
  const auto members = node.members();
  const auto own = std::ranges::find(members, node.id(), &Member::id);
  if (own == members.end()) return;
  const auto first = transport::Endpoint::parse(node.endpoint());
  const auto last = transport::Endpoint::parse(own->data_endpoint);
  if (!first || !last || first->port != plan.listen.port) return;
  const int usual = first->port + (trust::listens_securely(runtime::security_mode(node)) ? 2 : 1);
  if (last->port == usual) return;
  log(LogCode::warning("daemon.next_port_taken"),
      "this daemon needs the ports " + std::to_string(first->port) + " to " +
          std::to_string(usual) + ", but one is taken, so events and jobs use port " +
          std::to_string(last->port) +
          ", which a firewall may block; free the port, or choose other ports with --listen");
}

// Warns about a set-up that works, but probably not as the operator expects.
void warn_at_start(const Options& options, const Node& node, const Log& log) {
  const auto bound = transport::Endpoint::parse(node.endpoint());
  if (!options.has("listen") && bound && bound->port != transport::kDefaultPort) {
    const bool is_in_use = transport::listener_at(runtime::default_endpoint()).has_value();
    log(LogCode::warning("daemon.port_taken"),
        "port " + std::to_string(transport::kDefaultPort) +
            (is_in_use ? " is taken" : " is taken or belongs to a stopped store") +
            ", so commands reach this daemon only with --node " + node.endpoint() +
            " or $HEADRACE_NODE");
  }
  if (options.has("insecure") && options.has("allow-exec")) {
    log(LogCode::warning("daemon.insecure_exec"),
        "with --insecure and --allow-exec, anyone who can reach this daemon over the network "
        "can run commands as its user; pair the machines, as `headrace pair --help` explains, and "
        "leave out --insecure");
  }
}

void tell_default_node(const Node& node, const Log& log) {
  const auto chosen = client::with_default_node({.endpoint = std::string(kUnnamedEndpoint)});
  if (!chosen || chosen->endpoint == kOwnEndpoint || chosen->endpoint.starts_with(node.endpoint()))
    return;
  log(LogCode::info("daemon.not_default"),
      "programs and commands on this machine use " + chosen->endpoint +
          "; to reach this daemon, give them --node " + node.endpoint());
}

// `http` is empty without --http.
void print_ready(const Node& node, const std::string& data, const std::string& http, bool json) {
  if (json) {
    Json ready{{"name", node.name()},
               {"id", node.id().hex()},
               {"data", data},
               {"listen", node.endpoint()}};
    if (!http.empty()) ready["http"] = http;
    std::cout << line(ready) << std::endl;
  } else {
    // Scripts read the text after `listen=`, to the end of the line.
    // The text is written in one piece, because a log line may go to the same terminal.
    std::cout << "ready name=" + node.name() + " id=" + node.id().hex() +
                     " listen=" + node.endpoint() + "\ndata=" + data +
                     (http.empty() ? "" : "\nhttp=" + http) + '\n'
              << std::flush;
  }
}

// Ends the line of `systemctl status`, so that a file which is not in effect does not go unnoticed.
std::string remark_on_reload(const daemon::ReloadReport& report) {
  if (!report.error.empty()) return "; the last reload failed: " + report.error;
  for (const auto& change : report.changes) {
    if (!change.is_applied()) return "; " + change.text();
  }
  return "";
}

// Returns false if an action does not stop, for example while it writes to a full pipe.
bool stop_in_time(daemon::Daemon& daemon) {
  std::packaged_task<void()> stop([&daemon] { daemon.stop(timers::kDrain); });
  const auto stopped = stop.get_future();
  std::thread(std::move(stop)).detach();
  return stopped.wait_for(timers::kDrain + kStopWithin) == std::future_status::ready;
}

}  // namespace

int run_daemon(const Arguments& arguments, const Options& options, NodePlan plan,
               LogWriter& writer) {
  const Log log = writer.log();
  DaemonSignals signals;
  daemon::ServiceManager manager;
  ReloadCalls reload_calls;
  plan.daemon.note = log;
  daemon::Monitor monitor;
  if (plan.http) {
    if (const auto serving = monitor.listen(*plan.http); !serving) return failure(serving.error());
  }
  daemon::HostService host(plan.data, log);
  const auto daemon = std::make_shared<daemon::Daemon>(plan.daemon);
  auto node = open_planned(
      plan, reload_calls.intercept(host.around(daemon->service()), [&] { signals.wake(); }));
  if (!node) return failure(node.error());
  writer.set_node(node->name());
  auto watcher = manager.watch(*node);
  warn_at_start(options, *node, log);
  daemon::JobConsumers consumers(*node);
  auto started = declare_queues(*node, plan.file, options.has("set"), log);
  if (started) started = daemon->start(*node, plan.file.registrations);
  if (started) started = consumers.replace(plan.file.consumers, plan.daemon);
  if (started) started = declare_schedules(*node, plan, log);
  if (started) started = plan.relays.start(*node, log);
  if (!started) {
    daemon->stop(Millis{0});
    if (!plan.relays.stop(timers::kDrain)) std::_Exit(ended(options, started.error()));
    return ended(options, started.error());
  }
  monitor.set_running(*node);
  record_last_start(plan, *node);
  host.start(*node, plan.drain);
  print_ready(*node, plan.data.string(), monitor.url(), options.json());
  // This comes after `ready`, which scripts read as the first line, also with 2>&1.
  if (const auto store = runtime::opened_store(*node)) log(store->code, store->text);
  tell_default_node(*node, log);
  warn_of_moved_ports(plan, *node, log);
  for (const auto& note : plan.doubtful_options) log(note.code, note.text);
  Reloader reloader(arguments, plan, {*node, *daemon, consumers, writer});
  const auto status = node->name() + " listens on " + node->endpoint();
  const auto reload = [&](bool preview) {
    if (preview) return reloader.reload(true);
    manager.reloading();
    auto report = reloader.reload(false);
    host.start(*node, reloader.drain());
    manager.ready(status + remark_on_reload(report));
    return report;
  };
  manager.ready(status);
  for (auto wish = signals.next(kLook); wish != DaemonSignals::Wish::kEnd;
       wish = signals.next(kLook)) {
    if (wish == DaemonSignals::Wish::kReadAgain) reload(false);
    reload_calls.answer(reload);
    daemon->try_again();
    if (host.has_retired() || !runtime::check_credential(*node)) break;
  }
  manager.stopping("Waiting for running jobs and actions");
  reload_calls.close();
  monitor.set_stopping();
  signals.end_at_the_next([daemon] { daemon->stop_now(kStopWithin); });
  const bool relayed = plan.relays.stop(timers::kDrain);
  const auto rest = consumers.drain(reloader.drain());
  // A second hand-over would compete with a retirement that is under way.
  const auto credential = runtime::check_credential(*node);
  const bool hands_over = options.has("hand-over") && credential;
  const bool retired = host.finish_retirement(hands_over ? kLongestDuration : timers::kDrain);
  const bool stopped = stop_in_time(*daemon);  // its actions use the node
  const int handed = hands_over && !retired ? hand_over(*node, options, reloader.drain()) : kDone;
  watcher = {};
  const auto closed = node->close(stopped && relayed && !hands_over ? std::max(rest, timers::kDrain)
                                                                    : timers::kDrain);
  host.stop();
  const int code = !credential ? failure(credential.error())
                   : closed    ? handed
                               : failure(closed.error());
  if (stopped && relayed && closed) return code;
  if (!relayed)
    log(LogCode::warning("daemon.relay_abandoned"),
        "a relay is still waiting for its database; exiting without it");
  if (!stopped)
    log(LogCode::warning("daemon.action_abandoned"),
        "an action did not stop in time; exiting without it");
  std::_Exit(code);  // destructors would wait for what still runs
}

}  // namespace headrace::cli
