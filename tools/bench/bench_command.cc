#include "tools/bench/bench_command.h"

#include <stdlib.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "core/base/utf8.h"
#include "tools/bench/backlog.h"
#include "tools/bench/bench_report.h"
#include "tools/bench/compare.h"
#include "tools/bench/events.h"
#include "tools/bench/events_python.h"
#include "tools/bench/idle.h"
#include "tools/bench/jobs.h"
#include "tools/bench/jobs_python.h"
#include "tools/bench/joining.h"
#include "tools/bench/latency.h"
#include "tools/bench/limits.h"
#include "tools/bench/mesh.h"
#include "tools/bench/outbox.h"
#include "tools/bench/relay.h"
#include "tools/bench/schedules.h"
#include "tools/bench/security.h"
#include "tools/bench/stall.h"
#include "tools/bench/tasks_python.h"
#include "tools/bench/travel.h"
#include "tools/bench/turns.h"
#include "tools/cli/options.h"

namespace headrace::bench {
namespace {

using cli::Options;
namespace po = cli::po;

// Numbers are read signed, so that a negative one is refused and not taken for a huge one.
using Number = std::int64_t;

void add_number(Options& options, const char* name, Number value, const char* help) {
  options.add()(name, po::value<Number>()->default_value(value)->value_name("N"), help);
}

void add_seconds(Options& options, const char* name, const char* value, const char* help) {
  options.add()(name, po::value<std::string>()->default_value(value)->value_name("SECONDS"), help);
}

void add_directory(Options& options) {
  options.add()("dir", po::value<std::string>()->default_value("/var/tmp")->value_name("DIR"),
                "a folder on the disk to measure; what is made there is removed");
}

void add_pin(Options& options) {
  options.add()("pin", "a CPU for each process, where there are two");
}

void add_secure(Options& options,
                const char* help = "Use secure links, with temporary credentials.") {
  options.add()("secure", help);
}

// Reads numbers off the command line; remembers the first that does not fit.
class Reader final {
 public:
  explicit Reader(const Options& options) : options_(options) {}

  template <typename T>
  void number(const std::string& name, T& to) {
    const auto value = options_.get<Number>(name);
    if (std::in_range<T>(value)) {
      to = static_cast<T>(value);
    } else if (wrong_.empty()) {
      wrong_ = name + ' ' + std::to_string(value) + ": out of range";
    }
  }

  void seconds(const std::string& name, Millis& to) {
    auto value = cli::parse_seconds(options_.text(name));
    if (value) {
      to = *value;
    } else if (wrong_.empty()) {
      wrong_ = "option --" + name + ": " + value.error().message;
    }
  }

  const std::string& wrong() const { return wrong_; }

 private:
  const Options& options_;
  std::string wrong_;
};

// What all benches end in: measures, and prints what came of it.
template <typename Given, typename Measure>
int finish(const Options& options, const Reader& reader, const Result<Given>& given,
           const Measure& measure, std::string_view how_to_read = {}) {
  if (!reader.wrong().empty()) return options.wrong(reader.wrong());
  if (!given) return options.wrong(given.error().message);
  auto result = [&] { return measure(*given, progress_for(options)); }();
  if (!result) return cli::failure(result.error());
  print_report(options, to_json(*given, *result), how_to_read);
  return cli::kDone;
}

int run_limits(const cli::Arguments& arguments) {
  Options options("bench limits", "[OPTION...]",
                  "What the parts could do: libzmq, LevelDB and the disk by themselves.");
  add_number(options, "size", 100, "bytes of a message");
  add_number(options, "count", 0, "messages of a measurement; 0: some seconds' worth");
  add_number(options, "round-trips", 20'000, "for the time there and back");
  add_seconds(options, "disk-seconds", "2", "for each figure of the disk");
  add_directory(options);
  add_pin(options);
  add_secure(options, "Measure libzmq with CURVE encryption.");
  if (const auto code = options.parse(arguments)) return *code;
  LimitsOptions given;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.messages);
  reader.number("round-trips", given.round_trips);
  reader.seconds("disk-seconds", given.disk_time);
  given.directory = options.text("dir");
  given.pin = options.has("pin");
  given.secure = options.has("secure");
  return finish(options, reader, checked(given), measure_limits);
}

constexpr std::string_view kHowToReadStall =
    "without_stop, with_stop, after_stop: what came to the subscriber that is never stopped, and\n"
    "how long after it was due. Good: lost 0, p99_ratio up to 1.2, publisher_grown_mb up to\n"
    "lane_limit_mb. What the stopped one missed was dropped, or left out once it was taken for\n"
    "dead.\n";

int run_stall(const Options& options, Reader& reader) {
  StallOptions given;
  reader.number("size", given.size);
  reader.number("rate", given.rate);
  reader.seconds("seconds", given.time);
  given.wait = options.has("wait");
  given.pin = options.has("pin");
  return finish(options, reader, checked(given), measure_stall, kHowToReadStall);
}

// What is wrong with options that --stall does not look at, or that need it; empty: nothing.
std::string unused(const Options& options) {
  const bool stall = options.has("stall");
  const std::vector<const char*> others =
      stall ? std::vector{"count", "python", "subscribers", "topics", "registrations", "params",
                          "where", "secure"}
            : std::vector{"rate", "seconds", "wait"};
  for (const std::string name : others) {
    if (!options.given(name)) continue;
    return "--" + name + (stall ? " does not go with" : " needs") + " --stall";
  }
  return {};
}

int run_events(const cli::Arguments& arguments) {
  Options options(
      "bench events", "[OPTION...]",
      "Events a second from a publisher to its subscribers, counted where they arrive.");
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", 0, "events to publish; 0: some seconds' worth");
  options.add()("python",
                po::value<std::string>()->implicit_value("", "python3")->value_name("PROGRAM"),
                "between two Python programs; in a build after tools/setup =build/venv/bin/python");
  options.add()("asyncio", "With --python: use headrace.aio, and receive with `async for`.");
  add_number(options, "subscribers", 1, "each a process");
  add_number(options, "topics", 1, "that the events go to in turn");
  add_number(options, "registrations", 0, "of each subscriber, over all topics; 0: one at each");
  options.add()("params", "each event has two parameters, a = 4 and b = 'x'");
  options.add()("where", po::value<std::string>()->default_value("", "")->value_name("SELECTOR"),
                "registered for; must select those parameters, which the events then have");
  add_pin(options);
  add_secure(options);
  const StallOptions stall;
  options.add()("stall",
                "instead: what one of two subscribers notices when the other is stopped; takes "
                "only --size, --pin and these");
  add_number(options, "rate", stall.rate, "events a second");
  add_seconds(options, "seconds", "30", "without a stop, and as long with one");
  options.add()("wait", "publish with publish() instead of try_publish(), which waits for nobody");
  if (const auto code = options.parse(arguments)) return *code;
  if (const auto wrong = unused(options); !wrong.empty()) return options.wrong(wrong);
  if (options.has("asyncio") && !options.has("python")) return options.wrong("--asyncio needs --python");
  Reader reader(options);
  if (options.has("stall")) return run_stall(options, reader);
  EventsOptions given;
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("subscribers", given.subscribers);
  reader.number("topics", given.topics);
  reader.number("registrations", given.registrations);
  given.params = options.has("params");
  given.where = options.text("where");
  given.pin = options.has("pin");
  given.secure = options.has("secure");
  if (options.has("python")) {
    const PythonEventsOptions python{given, options.text("python"), options.has("asyncio")};
    return finish(options, reader, checked(python), measure_python_events);
  }
  return finish(options, reader, checked(given), measure_events);
}

int run_latency(const cli::Arguments& arguments) {
  Options options("bench latency", "[OPTION...]",
                  "How long an event there and one back take, one at a time.");
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", 20'000, "round trips");
  add_pin(options);
  add_secure(options);
  if (const auto code = options.parse(arguments)) return *code;
  LatencyOptions given;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.pin = options.has("pin");
  given.secure = options.has("secure");
  return finish(options, reader, checked(given), measure_latency);
}

void add_jobs_options(Options& options) {
  const JobsOptions usual;
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", static_cast<Number>(usual.count), "jobs of a phase");
  add_number(options, "workers", usual.workers, "each a process");
  add_number(options, "parallel", usual.parallel, "handlers at once in each worker");
  options.add()("level", po::value<std::string>()->default_value("disk")->value_name("LEVEL"),
                "at which an add is acknowledged: disk, os or memory");
  add_number(options, "window", usual.window, "adds under way at a time");
  add_number(options, "starts", usual.starts, "jobs added one at a time, for the time to start");
  add_number(options, "standing", 0, "unless 0, only: first lay this many, then add and run");
  add_seconds(options, "standing-seconds", "10", "for how long then");
  options.add()("client", "add through a client in a process of its own");
  options.add()("python",
                po::value<std::string>()->implicit_value("", "python3")->value_name("PROGRAM"),
                "only: runs of a handler that does nothing, in one Python process");
  add_directory(options);
  add_pin(options);
  add_secure(options);
}

int run_jobs(const cli::Arguments& arguments) {
  Options options("bench jobs", "[OPTION...]",
                  "Durable jobs added and run a second, and the time from add to start.");
  add_jobs_options(options);
  if (const auto code = options.parse(arguments)) return *code;
  JobsOptions given;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("workers", given.workers);
  reader.number("parallel", given.parallel);
  reader.number("window", given.window);
  reader.number("starts", given.starts);
  reader.number("standing", given.standing);
  reader.seconds("standing-seconds", given.standing_time);
  auto level = parse_level(options.text("level"));
  if (!level) return options.wrong(level.error().message);
  given.level = *level;
  given.client = options.has("client");
  given.directory = options.text("dir");
  given.pin = options.has("pin");
  given.secure = options.has("secure");
  if (!options.has("python")) return finish(options, reader, checked(given), measure_jobs);
  for (const std::string name :
       {"workers", "window", "starts", "standing", "standing-seconds", "client", "secure"}) {
    if (options.given(name)) return options.wrong("--" + name + " does not go with --python");
  }
  return finish(options, reader, checked(PythonJobsOptions{given, options.text("python")}), measure_python_jobs);
}

int run_tasks(const cli::Arguments& arguments) {
  Options options("bench tasks", "[OPTION...]",
                  "Measure how fast Python tasks are enqueued, and how fast a worker runs them.");
  TasksOptions given;
  add_number(options, "count", given.count, "Jobs in the queue when a worker starts.");
  add_number(options, "processes", given.processes, "Processes that run jobs.");
  options.add()("python", cli::text_value("PROGRAM"),
                "The interpreter. Default: that of build/venv, or else python3.");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  reader.number("processes", given.processes);
  given.interpreter = options.text_or_empty("python");
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_tasks);
}

int run_backlog(const cli::Arguments& arguments) {
  Options options("bench backlog", "[OPTION...]",
                  "How soon a store with many waiting jobs is open, and how they are worked off.");
  BacklogOptions given;
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", static_cast<Number>(given.count), "jobs that wait");
  add_number(options, "topics", given.topics, "that they have, by chance");
  options.add()("find", "look through all of them again and again, with pauses");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("topics", given.topics);
  given.find = options.has("find");
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_backlog);
}

int run_outbox(const cli::Arguments& arguments) {
  Options options("bench outbox", "[OPTION...]",
                  "Durable events: published while they must wait, sent after a restart, then all at once.");
  OutboxOptions given;
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", static_cast<Number>(given.count), "events of a phase");
  add_number(options, "destinations", given.destinations, "each a process with a store");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("destinations", given.destinations);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_outbox);
}

constexpr std::string_view kHowToReadRelay =
    "Rates are rows acknowledged on disk, medians of the rounds. publish: publish_durable_async, each\n"
    "batch awaited; transaction: each batch as one. A ratio is to publish. Times go from before the\n"
    "INSERT to the destination's callback, which comes after its store. They are measured after the\n"
    "relay has been idle, and after_idle is the first of them. writers_ratio compares the commits into\n"
    "a relayed outbox with those into a like table that has no relay. The node stores the rows meanwhile,\n"
    "and sends them to the destination afterwards.\n";

int run_relay(const cli::Arguments& arguments) {
  Options options("bench relay", "[OPTION...]",
                  "Rows relayed from SQLite and PostgreSQL, beside the same ones published directly.");
  RelayOptions given;
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", static_cast<Number>(given.count), "rows of each way and round");
  add_number(options, "batch", static_cast<Number>(given.batch), "rows at a time");
  add_number(options, "rounds", given.rounds, "of all ways in turn");
  add_number(options, "singles", given.singles, "commits of one row, for the time they take");
  add_seconds(options, "idle", "1", "for which the relay is idle before those commits");
  add_number(options, "writers", given.writers, "connections that commit one row at a time; 0: none");
  add_seconds(options, "write-seconds", "1", "for which they write to each table in each round");
  options.add()("postgresql", cli::text_value("URL"), "a database in which tables are made and dropped");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("batch", given.batch);
  reader.number("rounds", given.rounds);
  reader.number("singles", given.singles);
  reader.seconds("idle", given.idle);
  reader.number("writers", given.writers);
  reader.seconds("write-seconds", given.write_time);
  given.postgresql = options.text_or_empty("postgresql");
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_relay, kHowToReadRelay);
}

int run_turns(const cli::Arguments& arguments) {
  Options options("bench turns", "[OPTION...]", "What many topics and consumers cost an owner of jobs.");
  TurnsOptions given;
  add_number(options, "topics", given.topics, "each with a job that waits for tomorrow");
  add_number(options, "patterns", given.patterns, "that share the topics out");
  add_number(options, "consumers", given.consumers, "that share the patterns out");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("topics", given.topics);
  reader.number("patterns", given.patterns);
  reader.number("consumers", given.consumers);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_turns);
}

int run_idle(const cli::Arguments& arguments) {
  Options options("bench idle", "[OPTION...]",
                  "What a node with a store, one peer and nothing to do takes of the machine.");
  add_seconds(options, "seconds", "60", "to look at it");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  IdleOptions given;
  Reader reader(options);
  reader.seconds("seconds", given.time);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_idle);
}

constexpr std::string_view kHowToReadRestart =
    "restart_gone_ms: from the kill of the first node until all others knew. restart_back_ms:\n"
    "from its new start until all knew all. Each of jobs_added has one outcome, else this had\n"
    "failed; jobs_repeated of them ran more than once, as is due when a process ends meanwhile.\n";

int run_mesh(const cli::Arguments& arguments) {
  Options options("bench mesh", "[OPTION...]",
                  "How soon nodes know each other and what one of them registers, and what each\n"
                  "takes while nothing happens.");
  add_number(options, "nodes", 10, "each a process, joined through the first");
  add_seconds(options, "seconds", "10", "to look at them when they do");
  options.add()("beacon", "let them also say by beacon where they are");
  options.add()("restart", "before, kill the first and start it again, while jobs run");
  add_seconds(options, "away", "3", "from its end to its new start");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  MeshOptions given;
  Reader reader(options);
  reader.number("nodes", given.nodes);
  reader.seconds("seconds", given.time);
  given.beacon = options.has("beacon");
  given.restart = options.has("restart");
  reader.seconds("away", given.away);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_mesh,
                given.restart ? kHowToReadRestart : "");
}

int run_joining(const cli::Arguments& arguments) {
  Options options("bench join", "[OPTION...]",
                  "Measure how long a new node needs to start and to join another node.");
  JoiningOptions given;
  add_number(options, "count", given.count, "Number of joins, each with two new nodes.");
  add_secure(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  given.secure = options.has("secure");
  return finish(options, reader, checked(given), measure_joining);
}

int run_travel(const cli::Arguments& arguments) {
  Options options("bench travel", "[OPTION...]",
                  "Jobs that change their owner: a queue of the cluster, its move, a node that retires.");
  TravelOptions given;
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", static_cast<Number>(given.count), "jobs of a phase");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_travel);
}

int run_schedules(const cli::Arguments& arguments) {
  Options options("bench schedules", "[OPTION...]",
                  "Many schedules at two nodes: their memory, all due at once, and how late one fires.");
  SchedulesOptions given;
  add_number(options, "count", static_cast<Number>(given.count), "schedules");
  add_number(options, "firings", static_cast<Number>(given.firings), "of one more, 20 ms apart");
  add_directory(options);
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  reader.number("firings", given.firings);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_schedules);
}

constexpr std::string_view kHowToReadSecure =
    "headrace is measured with secure links, and plain is the same figure with plain links.\n"
    "plain_ratio is headrace / plain. ratio is headrace / limit, where libzmq uses CURVE too.\n";

int run_compare(const cli::Arguments& arguments) {
  Options options("bench compare", "WHAT [OPTION...]",
                  "Measures events, fanout, latency, jobs or outbox, and what the parts could do, in turn.");
  options.positional("what");
  add_number(options, "rounds", 5, "of both; the figures are medians");
  add_number(options, "size", 100, "bytes of a payload");
  add_number(options, "count", 0, "events, round trips or jobs of a round; 0: as each bench does");
  add_directory(options);
  add_secure(options, "Compare secure links with plain links, and with libzmq using CURVE.");
  if (const auto code = options.parse(arguments)) return *code;
  CompareOptions given;
  Reader reader(options);
  given.what = options.text("what");
  reader.number("rounds", given.rounds);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.directory = options.text("dir");
  given.secure = options.has("secure");
  return finish(options, reader, checked(given), measure_compare,
                given.secure ? kHowToReadSecure : "");
}

const std::vector<cli::Command>& benches() {
  static const std::vector<cli::Command> kBenches{
      {"limits", "what libzmq, LevelDB and the disk could do", run_limits},
      {"events", "events a second", run_events},
      {"latency", "an event there and back", run_latency},
      {"jobs", "durable jobs a second, and the time to their start", run_jobs},
      {"tasks", "Python tasks a second: enqueued, and run by a worker", run_tasks},
      {"backlog", "what many waiting jobs cost", run_backlog},
      {"travel", "jobs that change their owner", run_travel},
      {"schedules", "what many schedules cost, and how late they fire", run_schedules},
      {"turns", "what many topics and consumers of jobs cost", run_turns},
      {"outbox", "durable events a second: published, stored, handled", run_outbox},
      {"relay", "rows a second out of SQLite and PostgreSQL, and their time", run_relay},
      {"idle", "memory and CPU of a node with nothing to do", run_idle},
      {"mesh", "what it costs that many nodes know each other", run_mesh},
      {"join", "how long a node needs to join a cluster", run_joining},
      {"compare", "Headrace beside what the parts could do", run_compare}};
  return kBenches;
}

}  // namespace

int run_bench(const cli::Arguments& arguments) {
  // Roles meet by address; nobody else's nodes take part in a measurement.
  ::setenv("HEADRACE_BEACON", "off", 1);
  hide_user_credentials();
  const auto is_known = [&](const cli::Command& bench) { return bench.name == arguments.front(); };
  const bool known = arguments.empty() || arguments.front().starts_with('-') ||
                     std::any_of(benches().begin(), benches().end(), is_known);
  if (!known) {
    std::string names;
    for (const auto& bench : benches())
      names += (names.empty() ? "" : ", ") + std::string(bench.name);
    return cli::usage_error("bench",
                            "unknown bench " + shown(arguments.front()) + "; there are " + names);
  }
  return cli::dispatch("bench", "Measures Headrace on this machine, and what the machine could do.",
                       benches(), arguments);
}

}  // namespace headrace::bench
