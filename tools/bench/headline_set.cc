#include "tools/bench/headline_set.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/bench/cluster/replicas.h"
#include "tools/bench/events/events_python.h"
#include "tools/bench/events/frames.h"
#include "tools/bench/events/latency.h"
#include "tools/bench/events_zenoh_program.h"
#include "tools/bench/jobs/queue_jobs.h"
#include "tools/bench/limits.h"
#include "tools/bench/other_systems/core_nats.h"
#include "tools/bench/other_systems/jetstream.h"
#include "tools/bench/other_systems/redis_streams.h"
#include "tools/bench/python_pair.h"

namespace headrace::bench {
namespace {

constexpr std::size_t kHeadlineKiB = 1024;
constexpr std::size_t kHeadlineMiB = kHeadlineKiB * kHeadlineKiB;
constexpr int kHeadlineRateLimit = 5'000;

using HeadlineMeasure = std::function<Result<double>()>;

Result<double> rate_without_loss(double rate, std::uint64_t lost) {
  if (lost == 0) return rate;
  return fail(Code::kInternal, std::to_string(lost) + " events were lost");
}

// Makes the measurements. Both sides of a comparison get their sizes from the same function.
class HeadlineMaker final {
 public:
  explicit HeadlineMaker(HeadlineSetup setup) : setup_(std::move(setup)) {}

  // Without workers, measures only the adds.
  HeadlineMeasure jobs(const JobsOptions& given) const {
    return [options = sized(given)]() mutable {
      if (options.workers > 0) return measure_adds_and_runs(options, {});
      options.workers = 1;  // measure_adds() starts no worker, but checks the option.
      return measure_adds(options, {});
    };
  }

  HeadlineMeasure redis(const JobsOptions& given) const {
    return [options = sized(given)] { return measure_redis_streams(options); };
  }

  HeadlineMeasure queue(std::uint64_t count, QueueJobsOptions options = {}) const {
    options.jobs.count = shrunk(count);
    options.jobs.directory = setup_.directory;
    options.time = Millis{4'000};
    return [options] {
      return checked(options)
          .and_then([](const QueueJobsOptions& good) { return measure_queue_jobs(good, {}); })
          .map([](const QueueJobsResult& result) { return result.both_per_s; });
    };
  }

  HeadlineMeasure sync_time() const {
    const LimitsOptions options{.disk_time = Millis{static_cast<std::int64_t>(shrunk(1'000))},
                                .directory = setup_.directory};
    return [options] {
      return measure_fdatasync(options, {}).map([](double rate) { return 1e6 / rate; });
    };
  }

  HeadlineMeasure events(EventsOptions options) const {
    options.count = event_count(options.size, options.secure);
    options.pin = true;
    return [options] {
      return measure_events(options, {}).and_then([](const EventsResult& result) {
        return rate_without_loss(result.delivered_per_s, result.lost);
      });
    };
  }

  HeadlineMeasure zmq_events(std::size_t size, bool secure = false) const {
    const LimitsOptions options{.size = size,
                                .messages = event_count(size, secure),
                                .directory = setup_.directory,
                                .secure = secure};
    return [options] { return measure_push_pull(options, {}); };
  }

  HeadlineMeasure round_trip(LatencyOptions options) const {
    options.count = round_trips();
    return [options] {
      return measure_latency(options, {}).map([](const LatencyResult& result) {
        return result.p50_us;
      });
    };
  }

  HeadlineMeasure zmq_round_trip() const {
    const LimitsOptions options{.round_trips = round_trips(), .directory = setup_.directory};
    return [options] {
      return measure_round_trip(options, {}).map([](const RoundTrip& result) {
        return result.p50_us;
      });
    };
  }

  HeadlineMeasure nats_events(std::size_t size) const {
    const CoreNatsOptions options{size, event_count(size), setup_.directory};
    return [options] { return measure_nats_rate(options); };
  }

  HeadlineMeasure nats_round_trip() const {
    const CoreNatsOptions options{LatencyOptions{}.size, round_trips(), setup_.directory};
    return [options] { return measure_nats_round_trip(options); };
  }

  HeadlineMeasure python(std::size_t size, bool view = false) const {
    const PythonEventsOptions options{.events = {.size = size, .count = python_count(size)},
                                      .interpreter = setup_.interpreter,
                                      .view = view};
    return [options] {
      return measure_python_events(options, {}).and_then([](const PythonEventsResult& result) {
        return rate_without_loss(result.delivered_per_s, result.lost);
      });
    };
  }

  HeadlineMeasure zenoh(std::size_t size, bool view = false) const {
    const auto count = python_count(size);
    const PythonPair pair{setup_.interpreter,
                          events_zenoh::kProgram,
                          {"publisher", "subscriber"},
                          {std::to_string(size), std::to_string(count), view ? "view" : "payload"},
                          false,
                          "events",
                          count};
    return [pair] {
      return run_pair(pair, {}).map(
          [](const nlohmann::json& report) { return report.at("delivered_per_s").get<double>(); });
    };
  }

  HeadlineMeasure replica_set(bool replicated) const {
    return [options = replicas(), replicated] { return measure_replica_rate(options, replicated); };
  }

  HeadlineMeasure jetstream() const {
    return [options = replicas()] {
      return measure_jetstream(options, {}).map([](const nlohmann::json& report) {
        return report.at("jobs_per_s_jetstream").get<double>();
      });
    };
  }

 private:
  std::uint64_t shrunk(std::uint64_t count) const {
    return std::max<std::uint64_t>(count / setup_.shrink, 10);
  }
  std::uint32_t round_trips() const { return static_cast<std::uint32_t>(shrunk(10'000)); }
  std::uint64_t event_count(std::size_t size, bool secure = false) const {
    return shrunk(default_messages(size) / (secure ? 2 : 1));
  }
  // Shared memory is faster than TCP, so the same time needs more events.
  std::uint64_t python_count(std::size_t size) const { return shrunk(3 * default_messages(size)); }

  JobsOptions sized(JobsOptions options) const {
    options.count = shrunk(100'000);
    options.window = 1'000;
    options.directory = setup_.directory;
    return options;
  }

  ReplicasOptions replicas() const {
    return {.parts = {"rate"}, .count = shrunk(50'000), .directory = setup_.directory};
  }

  HeadlineSetup setup_;
};

// Returns the first number with dots in the answer to --version.
Result<std::string> server_version(const PeerServer& peer, const HeadlineSetup& setup) {
  const auto scratch = Scratch::make(setup.directory);
  if (!scratch) return fail(scratch.error());
  return build_driver(peer, **scratch).map([](const PeerDriver& driver) {
    const std::string& line = driver.server_version;
    const auto from = std::min(line.find_first_of("0123456789"), line.size());
    return line.substr(from, line.find_first_not_of("0123456789.", from) - from);
  });
}

// Runs the Python statement `check`, and returns the version of the package.
Result<std::string> package_version(const std::string& package, const std::string& check,
                                    const HeadlineSetup& setup) {
  constexpr const char* kProbe = R"(
import importlib.metadata, sys
try:
    exec(sys.argv[2])
    print(importlib.metadata.version(sys.argv[1]))
except Exception as error:
    sys.exit(str(error))
)";
  const auto scratch = Scratch::make(setup.directory);
  if (!scratch) return fail(scratch.error());
  auto line =
      first_line_of_run({setup.interpreter, "-c", kProbe, package, check}, (*scratch)->file("log"));
  if (line) return line;
  return fail(Code::kNotFound, line.error().message + "; install the current Python package " +
                                   package + ", or name another interpreter with --python");
}

}  // namespace

std::vector<HeadlineNeed> headline_needs(const HeadlineSetup& setup) {
  const auto server = [&](const PeerServer& peer) {
    return [=] { return server_version(peer, setup); };
  };
  const auto package = [&](const char* name, const char* check) {
    return [=] { return package_version(name, check, setup); };
  };
  return {
      {"redis", "Redis", server(redis_peer())},
      {"nats", "Core NATS", server(core_nats_peer())},
      {"jetstream", "NATS JetStream", server(jetstream_peer())},
      {"zenoh", "Zenoh", package("eclipse-zenoh", "import zenoh")},
      {"python", "Headrace for Python", package("headrace", "import headrace")},
      {"pyzmq", "pyzmq", package("pyzmq", "import numpy, zmq")},
      {"numpy", "Arrays in Python", package("numpy", "import numpy; from headrace import Channel")},
      {"view", "Event.view", package("headrace", "import headrace; headrace.Event.view")}};
}

std::vector<HeadlineMeasurement> headline_measurements(const HeadlineSetup& setup) {
  const HeadlineMaker make(setup);
  const std::string rate = std::to_string(kHeadlineRateLimit) + "/s";
  constexpr std::size_t k64KiB = 64 * kHeadlineKiB;
  std::vector<HeadlineMeasurement> all{
      {"client_adds", make.jobs({.workers = 0, .client = true})},
      {"redis_adds", make.redis({.workers = 0}), "redis"},
      {"embedded_jobs", make.jobs({})},
      {"redis_jobs", make.redis({}), "redis"},
      {"client_jobs", make.jobs({.client = true})},
      {"secure_client_jobs", make.jobs({.client = true, .secure = true})},

      {"queue_unique", make.queue(50'000, {.unique = true})},
      {"queue_time_limit", make.queue(50'000, {.queue = {{"time_limit", "60"}}})},
      {"queue_plain", make.queue(50'000)},
      {"queue_keyed_1000", make.queue(20'000, {.keys = 1'000})},
      {"queue_concurrency_4", make.queue(10'000, {.queue = {{"concurrency", "4"}}})},
      {"queue_keyed_4", make.queue(5'000, {.keys = 4})},
      {"queue_rate", make.queue(10'000, {.queue = {{"rate", rate}}})},
      {"queue_ordered_us",
       [ordered = make.queue(3'000, {.queue = {{"type", "ordered"}}})] {
         return ordered().map([](double jobs_per_s) { return 1e6 / jobs_per_s; });
       }},
      {"sync_us", make.sync_time()},
      {"round_trip_unpinned_us", make.round_trip({})},

      {"events_100b", make.events({})},
      {"zmq_100b", make.zmq_events(100)},
      {"nats_100b", make.nats_events(100), "nats"},
      {"events_100b_tcp", make.events({.tcp = true})},
      {"secure_events_100b", make.events({.secure = true})},
      {"zmq_curve_100b", make.zmq_events(100, true)},
      {"events_1kib", make.events({.size = kHeadlineKiB})},
      {"zmq_1kib", make.zmq_events(kHeadlineKiB)},
      {"events_64kib_tcp", make.events({.size = k64KiB, .tcp = true})},
      {"zmq_64kib", make.zmq_events(k64KiB)},
      {"secure_events_64kib_tcp", make.events({.size = k64KiB, .secure = true, .tcp = true})},
      {"zmq_curve_64kib", make.zmq_events(k64KiB, true)},
      {"events_1mib_tcp", make.events({.size = kHeadlineMiB, .tcp = true})},
      {"zmq_1mib", make.zmq_events(kHeadlineMiB)},
      {"round_trip_us", make.round_trip({.pin = true})},
      {"zmq_round_trip_us", make.zmq_round_trip()},
      {"nats_round_trip_us", make.nats_round_trip(), "nats"},
      {"round_trip_tcp_us", make.round_trip({.pin = true, .tcp = true})},
      {"secure_round_trip_us", make.round_trip({.pin = true, .secure = true})},

      {"python_64kib", make.python(k64KiB), "python"},
      {"zenoh_64kib", make.zenoh(k64KiB), "zenoh"},
      {"python_1mib", make.python(kHeadlineMiB), "python"},
      {"zenoh_1mib", make.zenoh(kHeadlineMiB), "zenoh"},
      {"python_1mib_view", make.python(kHeadlineMiB, true), "view"},
      {"zenoh_1mib_view", make.zenoh(kHeadlineMiB, true), "zenoh"},

      {"unreplicated_jobs", make.replica_set(false)},
      {"replicated_jobs", make.replica_set(true)},
      {"jetstream_jobs", make.jetstream(), "jetstream"},
  };
  constexpr std::uint64_t kFramesBytes = 4'000'000'000;
  for (const FramesCase& one : frames_cases(setup, kFramesBytes))
    all.push_back({one.name, [one] { return measure_frames(one.options); }, one.need});
  return all;
}

std::vector<HeadlineRow> headline_rows() {
  const auto peer = [](const char* title) {
    return [title](const char* measurement) {
      return HeadlineBaseline{title, {measurement}, true};
    };
  };
  const auto redis = peer("Redis Streams");
  const auto nats = peer("NATS over TCP");
  const auto zmq = peer("libzmq over TCP");
  const auto curve = peer("libzmq with CURVE");
  const auto zenoh = peer("Zenoh");
  const auto plain_tcp = [](const char* measurement) {
    return HeadlineBaseline{"Plain links over TCP", {measurement}};
  };
  const HeadlineBaseline plain_queue{"A plain queue", {"queue_plain"}};
  constexpr auto kTime = HeadlineUnit::kMicroseconds;
  std::vector<HeadlineRow> rows{
      {"jobs", "client_adds", "Adds through a client", "client_adds", redis("redis_adds")},
      {"jobs", "client_jobs", "Added through a client and run", "client_jobs", redis("redis_jobs")},
      {"jobs", "embedded_jobs", "Added by an embedded owner and run", "embedded_jobs",
       redis("redis_jobs")},

      {"queues", "unique", "Deduplication keys", "queue_unique", plain_queue},
      {"queues", "time_limit", "A time limit", "queue_time_limit", plain_queue},
      {"queues", "keyed_1000", "Keyed, with 1,000 keys", "queue_keyed_1000", plain_queue},
      {"queues", "keyed_4", "Keyed, with 4 keys", "queue_keyed_4", plain_queue},
      {"queues", "concurrency_4", "A concurrency limit of 4", "queue_concurrency_4", plain_queue},
      {"queues",
       "rate",
       "A rate limit",
       "queue_rate",
       {"The limit", {}, false, kHeadlineRateLimit}},
      {"queues",
       "ordered",
       "Ordered, time per job",
       "queue_ordered_us",
       {"A sync and a round trip", {"sync_us", "round_trip_unpinned_us"}},
       kTime},

      {"events", "events_100b_tcp_nats", "Events of 100 B over TCP", "events_100b_tcp",
       nats("nats_100b")},
      {"events", "round_trip_tcp_nats", "Round trip over TCP", "round_trip_tcp_us",
       nats("nats_round_trip_us"), kTime},
      {"events", "events_100b_nats", "Events of 100 B over Unix sockets", "events_100b",
       nats("nats_100b")},
      {"events", "round_trip_nats", "Round trip over Unix sockets", "round_trip_us",
       nats("nats_round_trip_us"), kTime},
      {"events", "events_100b_tcp", "Events of 100 B over TCP", "events_100b_tcp", zmq("zmq_100b")},
      {"events", "round_trip_tcp", "Round trip over TCP", "round_trip_tcp_us",
       zmq("zmq_round_trip_us"), kTime},
      {"events", "events_100b", "Events of 100 B over Unix sockets", "events_100b",
       zmq("zmq_100b")},
      {"events", "round_trip", "Round trip over Unix sockets", "round_trip_us",
       zmq("zmq_round_trip_us"), kTime},
      {"events", "events_1kib", "Events of 1 KiB over Unix sockets", "events_1kib",
       zmq("zmq_1kib")},
      {"events", "events_64kib_tcp", "Events of 64 KiB over TCP", "events_64kib_tcp",
       zmq("zmq_64kib")},
      {"events", "events_1mib_tcp", "Events of 1 MiB over TCP", "events_1mib_tcp", zmq("zmq_1mib")},

      {"python", "python_64kib", "Python events of 64 KiB", "python_64kib", zenoh("zenoh_64kib")},
      {"python", "python_1mib", "Python events of 1 MiB", "python_1mib", zenoh("zenoh_1mib")},
      {"python", "python_1mib_view", "Python events of 1 MiB, not copied", "python_1mib_view",
       zenoh("zenoh_1mib_view")},

      {"secure",
       "secure_jobs",
       "Secure jobs through a client",
       "secure_client_jobs",
       {"Plain links", {"client_jobs"}}},
      {"secure", "secure_round_trip", "Secure round trip", "secure_round_trip_us",
       plain_tcp("round_trip_tcp_us"), kTime},
      {"secure", "secure_100b", "Secure events of 100 B", "secure_events_100b",
       plain_tcp("events_100b_tcp")},
      {"secure", "secure_100b_curve", "Secure events of 100 B", "secure_events_100b",
       curve("zmq_curve_100b")},
      {"secure", "secure_64kib_curve", "Secure events of 64 KiB over TCP",
       "secure_events_64kib_tcp", curve("zmq_curve_64kib")},

      {"replicas",
       "replicas",
       "Jobs in a replica set",
       "replicated_jobs",
       {"One owner node", {"unreplicated_jobs"}}},
      {"replicas", "replicas_jetstream", "Jobs in a replica set", "replicated_jobs",
       peer("NATS JetStream")("jetstream_jobs")},
  };
  std::ranges::copy(frames_rows(), std::back_inserter(rows));
  return rows;
}

bool is_in_group(const HeadlineRow& row, const std::string& group) {
  if (group != "small") return row.group == group;
  return row.measurement.find("events_100b") != std::string::npos ||
         row.measurement.find("round_trip") != std::string::npos;
}

}  // namespace headrace::bench
