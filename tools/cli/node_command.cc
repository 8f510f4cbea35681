// `headrace node`: a daemon.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>
#include <thread>

#include "core/base/utf8.h"
#include "nodes/daemon/daemon.h"
#include "nodes/daemon/job_consumers.h"
#include "nodes/daemon/node_file.h"
#include "nodes/daemon/relays.h"
#include "nodes/runtime/setup.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon_signals.h"
#include "tools/cli/data_option.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"
#include "tools/cli/queue_report.h"
#include "tools/cli/reach.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"
#include "transport/file_limit.h"

namespace headrace::cli {
namespace {

constexpr std::uint16_t kPort = 7420;
constexpr Millis kDrain{5000};
constexpr Millis kStopWithin{1000};  // of actions that are told to stop after the drain
constexpr Millis kLook{1000};  // for registrations that could not be made so far

void declare(Options& options) {
  options.add()("name", po::value<std::string>()->value_name("NAME"),
                "a name for people; by default two words made from its id")(
      "data", po::value<std::string>()->value_name("DIR"), kDataHelp)(
      "listen", po::value<std::string>()->value_name("ENDPOINT"),
      "an address or interface; by default tcp://127.0.0.1:7420, or a free port if that is taken")(
      "join", po::value<std::vector<std::string>>()->value_name("ENDPOINT"),
      "a node to join the cluster through; may be repeated")(
      "cluster", po::value<std::string>()->default_value("default")->value_name("NAME"),
      "nodes of another cluster are not heard")(
      "lan", "listen on all interfaces, and be found on the network")(
      "no-beacon", "find others, and be found, by --join alone")(
      "beacon-port", number_value(0),
      "UDP, the same in all nodes; 0: $HEADRACE_BEACON (a port, or off), else 7420")(
      "keep-results", po::value<std::string>()->default_value("86400")->value_name("SECONDS"),
      "for so long the results of jobs are kept")("keep-results-count", number_value(250'000),
                                                  "of so many jobs results are kept")(
      "insecure", "allow others than this machine to connect, without any security")(
      "moved", "--data was moved or restored, and no copy of it runs")(
      "allow-exec", "clients may register commands, and files anywhere")(
      "sendmail", po::value<std::string>()->default_value("/usr/sbin/sendmail")->value_name("FILE"),
      "hands over mail where a registration names no server")(
      "config", po::value<std::string>()->value_name("FILE"),
      "TOML: these options, registrations, queues, consumers, schedules; see docs/reference/node.toml");
  declare_worker(options);
  auto add = options.add();
  add("parallel", number_value(0), "jobs that its consumers run at once, together; 0: no limit");
  add("database", texts_value("URL"), "relay its outbox: sqlite:FILE or postgresql://...");
  add("set", "the file's queues replace those that the cluster has by their names");
  add("hand-over", "at SIGINT or SIGTERM, give its jobs to another node first");
  add("retire", "do that at once, and leave for good");
  add("heir", text_value("NODE"), "that node; by default the one with a store that has run longest");
}

Result<transport::Endpoint> listen_endpoint(const Options& options) {
  const bool lan = options.has("lan");
  if (lan && options.has("listen")) {
    return fail(Code::kInvalid, "--lan and --listen exclude each other");
  }
  transport::Endpoint endpoint{lan ? "*" : "127.0.0.1", kPort};
  if (options.has("listen")) {
    auto parsed = transport::Endpoint::parse(options.text("listen"));
    if (!parsed) return parsed;
    endpoint = std::move(*parsed);
  }
  return endpoint;
}

// The options of its file, unless the command line has them, and its registrations.
Result<daemon::NodeFile> read_config(Options& options) {
  if (!options.has("config")) return daemon::NodeFile{};
  auto file = daemon::read_node_file(options.text("config"));
  if (!file) return fail(file.error());
  for (const auto& [name, values, flag, where] : file->options) {
    const bool of_the_line = name == "config" || name == "json" || name == "help" ||
                             name == "version" || name == "retire";  // not of the node
    const auto set = of_the_line ? fail(Code::kInvalid, "unknown key " + shown(name))
                                 : options.set_unless_given(name, values, flag);
    if (!set) return fail(set.error().code, where + set.error().message);
  }
  return file;
}

Result<NodeOptions> node_options(const Options& options) {
  NodeOptions node;
  const auto parallel = options.number("parallel", 0, UINT32_MAX);
  if (!parallel) return fail(parallel.error());
  node.parallel = static_cast<unsigned>(*parallel);
  if (options.has("name")) node.name = options.text("name");
  node.cluster = options.text("cluster");
  node.join = options.all("join");
  node.insecure = options.has("insecure");
  node.moved = options.has("moved");
  node.lan = options.has("lan");
  node.beacon = !options.has("no-beacon");
  const auto port = options.number("beacon-port", 0, UINT16_MAX);
  if (!port) return fail(port.error());
  node.beacon_port = static_cast<std::uint16_t>(*port);
  auto data = data_of(options);
  if (!data) return fail(data.error());
  node.data = std::move(*data);
  const auto keep = parse_seconds(options.text("keep-results"));
  if (!keep) return fail(keep.error().code, "option --keep-results: " + keep.error().message);
  node.keep_results = *keep;
  const auto count = options.number("keep-results-count", 0, INT64_MAX);
  if (!count) return fail(count.error());
  node.keep_results_count = *count;
  auto listen = listen_endpoint(options);
  if (!listen) return fail(listen.error());
  node.listen = listen->text();
  return node;
}

Result<daemon::Relays> relays_of(const Options& options, const daemon::NodeFile& file) {
  daemon::Relays relays;
  Result<void> good;
  for (const auto& url : options.all("database")) {
    if (good) good = relays.add(daemon::KeyValues({{"database", url, "option --"}}));
  }
  for (const auto& relay : file.relays) {
    if (good) good = relays.add(daemon::KeyValues(relay.settings));
  }
  return good.map([&] { return std::move(relays); });
}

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
  declare(options);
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
  declare(options);
  if (const auto code = options.parse(arguments)) return *code;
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
