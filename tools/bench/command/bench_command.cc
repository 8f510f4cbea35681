#include "tools/bench/command/bench_command.h"

#include <stdlib.h>

#include <nlohmann/json.hpp>

#include "tools/bench/jobs/backlog.h"
#include "tools/bench/command/bench_console.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/command/bench_scrape.h"
#include "tools/bench/compare.h"
#include "tools/bench/events/events.h"
#include "tools/bench/events/events_python.h"
#include "tools/bench/cluster/idle.h"
#include "tools/bench/cluster/joining.h"
#include "tools/bench/events/latency.h"
#include "tools/bench/limits.h"
#include "tools/bench/cluster/mesh.h"
#include "tools/bench/events/outbox.h"
#include "tools/bench/events/relay.h"
#include "tools/bench/jobs/schedules.h"
#include "tools/bench/security.h"
#include "tools/bench/events/stall.h"
#include "tools/bench/jobs/tasks_python.h"
#include "tools/bench/jobs/travel.h"
#include "tools/bench/jobs/turns.h"
#include "tools/cli/options.h"

namespace headrace::bench {
namespace {

using cli::Options;
namespace po = cli::po;

int run_limits(const cli::Arguments& arguments) {
  Options options("bench limits", "[OPTION...]",
                  "Measure libzmq, LevelDB and the disk alone. They set the upper limits for Headrace.");
  add_number(options, "size", 100, "Bytes in each message.");
  add_number(options, "count", 0, "Messages in each measurement. 0 means enough for a few seconds.");
  add_number(options, "round-trips", 20'000, "Round trips for the latency.");
  add_seconds(options, "disk-seconds", "2", "Length of each measurement of the disk.");
  add_directory(options);
  add_pin(options);
  add_secure(options, "Measure libzmq with CURVE encryption.");
  options.example("headrace bench limits --size 1000");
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
                          "where", "secure", "tcp"}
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
      "Measure how many events per second arrive from one publisher at its subscribers.");
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", 0, "Events to publish. 0 means enough for a few seconds.");
  options.add()("python",
                po::value<std::string>()->implicit_value("", "python3")->value_name("PROGRAM"),
                "Measure between two Python programs, run by this interpreter. Default: python3.");
  options.add()("asyncio", "With --python: use headrace.aio, and receive with `async for`.");
  options.add()("view", "With --python: read event.view, which needs no copy, instead of event.payload.");
  add_number(options, "subscribers", 1, "Subscribers, each in its own process.");
  add_number(options, "topics", 1, "Topics that receive the events in turn.");
  add_number(options, "registrations", 0, "Registrations of each subscriber. 0 means one for each topic.");
  options.add()("params", "Give each event two parameters, a = 4 and b = 'x'.");
  options.add()("where", po::value<std::string>()->default_value("", "")->value_name("SELECTOR"),
                "Subscribe with this selector, which must match a = 4 and b = 'x'. Implies --params.");
  add_pin(options);
  add_secure(options);
  add_tcp(options);
  const StallOptions stall;
  options.add()("stall",
                "Instead, measure how a stopped subscriber affects a second one. This goes only "
                "with --size, --pin, --rate, --seconds and --wait.");
  add_number(options, "rate", stall.rate, "With --stall: events per second.");
  add_seconds(options, "seconds", "30", "With --stall: length of each of the two phases.");
  options.add()("wait", "With --stall: use publish(), which waits, instead of try_publish().");
  options.example("headrace bench events --subscribers 4");
  if (const auto code = options.parse(arguments)) return *code;
  if (const auto wrong = unused(options); !wrong.empty()) return options.wrong(wrong);
  if (options.has("asyncio") && !options.has("python")) return options.wrong("--asyncio needs --python");
  if (options.has("view") && !options.has("python")) return options.wrong("--view needs --python");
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
  given.tcp = options.has("tcp");
  if (options.has("python")) {
    const PythonEventsOptions python{given, options.text("python"), options.has("asyncio"),
                                     options.has("view")};
    return finish(options, reader, checked(python), measure_python_events);
  }
  return finish(options, reader, checked(given), measure_events);
}

int run_latency(const cli::Arguments& arguments) {
  Options options("bench latency", "[OPTION...]",
                  "Measure the round-trip time of events between two nodes, one event at a time.");
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", 20'000, "Round trips to measure.");
  add_pin(options);
  add_secure(options);
  add_tcp(options);
  options.example("headrace bench latency --secure");
  if (const auto code = options.parse(arguments)) return *code;
  LatencyOptions given;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.pin = options.has("pin");
  given.secure = options.has("secure");
  given.tcp = options.has("tcp");
  return finish(options, reader, checked(given), measure_latency);
}

int run_tasks(const cli::Arguments& arguments) {
  Options options("bench tasks", "[OPTION...]",
                  "Measure how fast Python tasks are enqueued, and how fast a worker runs them.");
  TasksOptions given;
  add_number(options, "count", given.count, "Jobs in the queue when a worker starts.");
  add_number(options, "processes", given.processes, "Processes that run jobs.");
  options.add()("python", cli::text_value("PROGRAM"),
                "The interpreter. Default: that of build/venv, or else python3.");
  options.add()("traced", "Measure only a traced task, beside a plain task and a task that calls the OpenTelemetry SDK itself. Needs opentelemetry-sdk.");
  options.add()("celery", "Measure only how fast a program gets the results of tasks, and how fast 32 threads enqueue tasks, beside Celery. --count is then the size of a batch, by default 2000. Needs redis-server and the Python package celery[redis].");
  add_directory(options);
  options.example("headrace bench tasks --processes 2");
  options.example("headrace bench tasks --celery --processes 2");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  reader.number("processes", given.processes);
  given.interpreter = options.text_or_empty("python");
  given.directory = options.text("dir");
  given.traced = options.has("traced");
  given.celery = options.has("celery");
  if (given.celery && !options.given("count")) given.count = kUsualCountBesideCelery;
  return finish(options, reader, checked(given), measure_tasks);
}

int run_backlog(const cli::Arguments& arguments) {
  Options options("bench backlog", "[OPTION...]",
                  "Measure how soon a store with many jobs opens, and how fast jobs then run.");
  BacklogOptions given;
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", static_cast<Number>(given.count), "Jobs in the store.");
  options.add()("kind", cli::text_value("KIND")->default_value(given.kind),
                "What these jobs are: waiting, delayed, unique (each has a deduplication key), "
                "keyed (each has its own ordering key), tagged or finished. With tagged, counting "
                "by a tag is timed too.");
  add_number(options, "runs", 0,
             "Run only N jobs for the rate. 0 means as many as --count. Beside delayed or finished "
             "jobs, these are new jobs.");
  add_number(options, "topics", given.topics, "Topics over which the jobs are spread at random.");
  options.add()("find", "Search all jobs repeatedly meanwhile, with pauses.");
  options.add()("status", "Also time the command \"headrace status\" while all jobs wait.");
  add_directory(options);
  options.example("headrace bench backlog --count 100000");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  reader.number("topics", given.topics);
  reader.number("runs", given.runs);
  given.kind = options.text("kind");
  given.find = options.has("find");
  given.status = options.has("status");
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_backlog);
}

int run_outbox(const cli::Arguments& arguments) {
  Options options("bench outbox", "[OPTION...]",
                  "Measure durable events in three phases: publishing while the subscribers are offline, "
                  "delivery after a restart, and publishing and delivery together.");
  OutboxOptions given;
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", static_cast<Number>(given.count), "Events in each phase.");
  add_number(options, "destinations", given.destinations, "Subscribers, each a process with a store.");
  add_directory(options);
  options.example("headrace bench outbox --destinations 2");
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
                  "Compare rows relayed from SQLite and PostgreSQL with events published directly.");
  RelayOptions given;
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", static_cast<Number>(given.count), "Rows for each method and round.");
  add_number(options, "batch", static_cast<Number>(given.batch), "Rows in each batch.");
  add_number(options, "rounds", given.rounds, "Rounds, in which all methods take turns.");
  add_number(options, "singles", given.singles, "Commits of a single row, for the latency.");
  add_seconds(options, "idle", "1", "How long the relay is idle before the single-row commits.");
  add_number(options, "writers", given.writers, "Connections that commit one row at a time. 0 skips this part.");
  add_seconds(options, "write-seconds", "1", "How long the writers write to each table in each round.");
  options.add()("postgresql", cli::text_value("URL"), "A database in which to create and drop tables.");
  add_directory(options);
  options.example("headrace bench relay --batch 100");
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
  Options options("bench turns", "[OPTION...]", "Measure how many topics and consumers slow down an owner node.");
  TurnsOptions given;
  add_number(options, "topics", given.topics, "Topics, each with a job that is due tomorrow.");
  add_number(options, "patterns", given.patterns, "Patterns among which the topics are divided.");
  add_number(options, "consumers", given.consumers, "Consumers among which the patterns are divided.");
  add_directory(options);
  options.example("headrace bench turns --topics 1000");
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
                  "Measure the memory and CPU use of an idle node with a store and one peer.");
  add_seconds(options, "seconds", "60", "Length of the measurement.");
  add_directory(options);
  options.example("headrace bench idle --seconds 10s");
  if (const auto code = options.parse(arguments)) return *code;
  IdleOptions given;
  Reader reader(options);
  reader.seconds("seconds", given.time);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_idle);
}

int run_scrape(const cli::Arguments& arguments) {
  Options options("bench scrape", "[OPTION...]",
                  "Measure the processor time that a scrape of the metrics takes from a node's "
                  "event loop.");
  ScrapeOptions given;
  add_number(options, "queues", given.queues, "Number of queues.");
  add_number(options, "topics", given.topics, "Number of topics, each with one waiting job.");
  add_number(options, "scrapes", given.scrapes, "Number of scrapes.");
  add_directory(options);
  options.example("headrace bench scrape --topics 100000");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("queues", given.queues);
  reader.number("topics", given.topics);
  reader.number("scrapes", given.scrapes);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_scrape);
}

int run_console_bench(const cli::Arguments& arguments) {
  Options options("bench console", "[OPTION...]",
                  "Measure how soon the web console serves its first page, and how much its open "
                  "pages slow jobs.");
  ConsoleOptions given;
  add_number(options, "waiting", given.waiting, "Jobs that wait during the whole measurement.");
  add_number(options, "pages", given.pages, "Open pages.");
  add_number(options, "rounds", given.rounds, "Rounds of 2 s with the pages and 2 s without.");
  add_directory(options);
  options.example("headrace bench console --rounds 30");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("waiting", given.waiting);
  reader.number("pages", given.pages);
  reader.number("rounds", given.rounds);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_console);
}

constexpr std::string_view kHowToReadRestart =
    "restart_gone_ms: from the kill of the first node until all others knew. restart_back_ms:\n"
    "from its new start until all knew all. Each of jobs_added has one outcome, else this had\n"
    "failed; jobs_repeated of them ran more than once, as is due when a process ends meanwhile.\n";

int run_mesh(const cli::Arguments& arguments) {
  Options options("bench mesh", "[OPTION...]",
                  "Measure how soon many nodes learn of each other and of a new registration, and "
                  "how much memory and CPU each idle node uses.");
  add_number(options, "nodes", 10, "Nodes, each a process that joins through the first node.");
  add_seconds(options, "seconds", "10", "How long to measure the idle nodes.");
  options.add()("beacon", "Let the nodes send discovery beacons too.");
  options.add()("restart", "First kill and restart the first node while jobs run.");
  add_seconds(options, "away", "3", "With --restart: how long the first node is down.");
  add_directory(options);
  options.example("headrace bench mesh --nodes 20");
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
  options.example("headrace bench join --secure");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  given.secure = options.has("secure");
  return finish(options, reader, checked(given), measure_joining);
}

int run_travel(const cli::Arguments& arguments) {
  Options options("bench travel", "[OPTION...]",
                  "Measure how fast jobs move between owner nodes: to the home of a cluster queue, "
                  "when that queue moves, and when a node retires.");
  TravelOptions given;
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", static_cast<Number>(given.count), "Jobs in each phase.");
  add_directory(options);
  options.example("headrace bench travel --count 10000");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_travel);
}

int run_schedules(const cli::Arguments& arguments) {
  Options options("bench schedules", "[OPTION...]",
                  "Measure many schedules on two nodes: their memory use, the time to fire all at "
                  "once, and how late a schedule fires.");
  SchedulesOptions given;
  add_number(options, "count", static_cast<Number>(given.count), "Number of schedules.");
  add_number(options, "firings", static_cast<Number>(given.firings), "Firings to time, 20 ms apart.");
  add_directory(options);
  options.example("headrace bench schedules --count 1000");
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
                  "Measure Headrace in turn with libzmq, LevelDB or the disk alone. WHAT is events, "
                  "fanout, latency, jobs or outbox. With typed, measure typed events in turn with untyped events.");
  options.positional("what");
  add_number(options, "rounds", 5, "Rounds of both measurements. The results are medians.");
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", 0, "Events, round trips or jobs in each round. 0 lets the benchmark choose.");
  add_directory(options);
  add_secure(options, "Compare secure links with plain links, and with libzmq using CURVE.");
  add_tcp(options);
  options.example("headrace bench compare jobs --rounds 3");
  if (const auto code = options.parse(arguments)) return *code;
  CompareOptions given;
  Reader reader(options);
  given.what = options.text("what");
  reader.number("rounds", given.rounds);
  reader.number("size", given.size);
  reader.number("count", given.count);
  given.directory = options.text("dir");
  given.secure = options.has("secure");
  given.tcp = options.has("tcp");
  return finish(options, reader, checked(given), measure_compare,
                given.secure ? kHowToReadSecure : "");
}

const std::vector<cli::Command>& benches() {
  static const std::vector<cli::Command> kBenches{
      {"all", "the headline figures, beside other systems", run_headline_bench},
      {"limits", "libzmq, LevelDB and the disk alone", run_limits},
      {"events", "events per second", run_events},
      {"latency", "the round-trip time of an event", run_latency},
      {"jobs", "jobs per second, and how soon a job starts", run_jobs_bench},
      {"tasks", "Python tasks per second", run_tasks},
      {"workflows", "a workflow with many parts, beside plain jobs or Celery", run_workflows_bench},
      {"backlog", "the cost of many waiting jobs", run_backlog},
      {"neighbours", "the time of a small add beside heavy work", run_neighbours_bench},
      {"changes", "the cost of changing the priority of many jobs", run_changes_bench},
      {"travel", "jobs that move between owner nodes", run_travel},
      {"replicas", "the speed of a replica set, and its failover", run_replicas_bench},
      {"schedules", "the cost of many schedules, and how late they fire", run_schedules},
      {"turns", "the cost of many job topics and consumers", run_turns},
      {"outbox", "durable events per second", run_outbox},
      {"relay", "rows per second from SQLite and PostgreSQL", run_relay},
      {"idle", "the memory and CPU use of an idle node", run_idle},
      {"scrape", "the cost of a scrape of the metrics", run_scrape},
      {"console", "the cost of the web console", run_console_bench},
      {"gateway", "the HTTP gateway beside a native client and worker", run_gateway_bench},
      {"mesh", "the cost of a cluster with many nodes", run_mesh},
      {"leaves", "the cost of many workers that are leaves", run_leaves_bench},
      {"join", "how long a node needs to join a cluster", run_joining},
      {"compare", "Headrace beside libzmq, LevelDB and the disk alone", run_compare}};
  return kBenches;
}

}  // namespace

int run_bench(const cli::Arguments& arguments) {
  // Roles meet by address; nobody else's nodes take part in a measurement.
  ::setenv("HEADRACE_BEACON", "off", 1);
  hide_user_credentials();
  return cli::dispatch("bench",
                       "Measure Headrace on this machine. Each benchmark starts its own nodes, and "
                       "does not touch a running cluster.",
                       benches(), arguments, {"headrace bench jobs"});
}

}  // namespace headrace::bench
