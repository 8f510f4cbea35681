#include "tools/bench/lan/lan_set.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/bench/cluster/replicas.h"
#include "tools/bench/events/events.h"
#include "tools/bench/events/frames.h"
#include "tools/bench/events/latency.h"
#include "tools/bench/jobs/jobs.h"
#include "tools/bench/lan/lan_measurement.h"
#include "tools/bench/lan/plain_tcp.h"
#include "tools/bench/limits.h"
#include "tools/bench/other_systems/core_nats.h"
#include "tools/bench/other_systems/jetstream.h"
#include "tools/bench/other_systems/redis_streams.h"

namespace headrace::bench {
namespace {

constexpr std::size_t kLanSmall = 100;  // The payload of a job, a small event or a round trip.
constexpr std::size_t kLan64KiB = std::size_t{64} * 1024;
constexpr std::size_t kLanMiB = std::size_t{1024} * 1024;
constexpr Millis kLanWorkerTime{2'000};

// Large payloads are reported in Mbit/s, so that they can be compared with the link.
Result<LanFigure> lan_rate(const Result<double>& per_s, std::uint64_t count,
                           std::size_t size = kLanSmall) {
  if (!per_s) return fail(per_s.error());
  const double figure = size > kLanSmall ? *per_s * static_cast<double>(size) * 8 / 1e6 : *per_s;
  return LanFigure{figure, count * size, static_cast<double>(count) / *per_s};
}

Result<LanFigure> lan_time(const Result<double>& us, std::uint64_t count) {
  if (!us) return fail(us.error());
  return LanFigure{*us, count * kLanSmall, static_cast<double>(count) * *us / 1e6};
}

// Makes the measurements. Both sides of a comparison get their sizes from the same function. No
// process is pinned, because the switch and the servers need a processor too.
class LanMaker final {
 public:
  explicit LanMaker(HeadlineSetup setup) : setup_(std::move(setup)) {}

  LanWork tcp_stream() const {
    return {one_way(), [count = events_of(kLan64KiB)](const Machines& machines) {
              return lan_rate(measure_tcp_stream(machines, kLan64KiB, count), count, kLan64KiB);
            }};
  }

  LanWork tcp_round_trip(const LinkShape& link) const {
    return {both_ways(), [count = round_trips(link)](const Machines& machines) {
              return lan_time(measure_tcp_round_trip(machines, kLanSmall, count), count);
            }};
  }

  LanWork events(std::size_t size) const {
    return {one_way(), [size, count = events_of(size)](const Machines& at) -> Result<LanFigure> {
              const auto got = measure_events({.size = size, .count = count, .machines = at}, {});
              if (!got) return fail(got.error());
              if (got->lost == 0) return lan_rate(got->delivered_per_s, count, size);
              return fail(Code::kInternal, std::to_string(got->lost) + " events were lost");
            }};
  }

  LanWork zmq_events(std::size_t size) const {
    const LimitsOptions options{
        .size = size, .messages = events_of(size), .directory = setup_.directory, .pin = false};
    return {one_way(), [options](const Machines& machines) {
              const auto rate = measure_push_pull(placed(options, machines), {});
              return lan_rate(rate, options.messages, options.size);
            }};
  }

  static LanWork frames(const FramesOptions& options) {
    return {one_way(), [options](const Machines& machines) {
              return measure_frames(placed(options, machines)).map([&](double per_s) {
                const auto count = static_cast<double>(options.count);
                return LanFigure{per_s, options.count * options.bytes(), count / per_s};
              });
            }};
  }

  LanWork nats_events() const {
    const CoreNatsOptions options{kLanSmall, events_of(kLanSmall), setup_.directory};
    return {{{"server", 1, 1}, {"sender", 1, 0}, {"receiver", 0, 1}},
            [options](const Machines& machines) {
              return lan_rate(measure_nats_rate(placed(options, machines)), options.count);
            }};
  }

  LanWork round_trip() const {
    return {both_ways(), [count = round_trips()](const Machines& at) -> Result<LanFigure> {
              const auto got = measure_latency({.count = count, .machines = at}, {});
              if (!got) return fail(got.error());
              return lan_time(got->p50_us, count);
            }};
  }

  LanWork zmq_round_trip() const {
    const LimitsOptions options{
        .round_trips = round_trips(), .directory = setup_.directory, .pin = false};
    return {both_ways(), [options](const Machines& machines) -> Result<LanFigure> {
              const auto got = measure_round_trip(placed(options, machines), {});
              if (!got) return fail(got.error());
              return lan_time(got->p50_us, options.round_trips);
            }};
  }

  LanWork nats_round_trip() const {
    const CoreNatsOptions options{kLanSmall, round_trips(), setup_.directory};
    return {{{"server", 2, 2}, {"sender", 1, 1}, {"receiver", 1, 1}},
            [options](const Machines& machines) {
              return lan_time(measure_nats_round_trip(placed(options, machines)), options.count);
            }};
  }

  // Without workers, these two measure only the adds.
  LanWork client_jobs(unsigned workers) const {
    return {job_roles("owner", workers), [options = jobs(workers)](const Machines& machines) {
              JobsOptions own = placed(options, machines);
              if (own.workers > 0) return lan_rate(measure_adds_and_runs(own, {}), own.count);
              own.workers = 1;  // measure_adds() starts no worker, but checks the option.
              return lan_rate(measure_adds(own, {}), own.count);
            }};
  }

  LanWork redis_jobs(unsigned workers) const {
    return {job_roles("server", workers), [options = jobs(workers)](const Machines& machines) {
              return lan_rate(measure_redis_streams(placed(options, machines)), options.count);
            }};
  }

  LanWork replica_set(bool replicated) const {
    return {replicated ? replica_roles() : job_roles("owner", 1),
            [options = replicas(), replicated](const Machines& machines) {
              const auto rate = measure_replica_rate(placed(options, machines), replicated);
              return lan_rate(rate, options.count);
            }};
  }

  LanWork jetstream() const {
    return {replica_roles(), [options = replicas()](const Machines& machines) -> Result<LanFigure> {
              const auto got = measure_jetstream(placed(options, machines), {});
              if (!got) return fail(got.error());
              return lan_rate(got->at("jobs_per_s_jetstream").get<double>(), options.count);
            }};
  }

  // One worker with the default settings runs a backlog of jobs.
  LanWork worker(std::uint64_t count, Micros work) const {
    const JobsOptions options{
        .count = shrunk(count), .workers = 1, .directory = setup_.directory, .work = work};
    return {{{"owner", 1, 0}, {"worker", 0, 1}},
            [options](const Machines& machines) -> Result<LanFigure> {
              const auto got = measure_runs(placed(options, machines), kLanWorkerTime);
              if (!got) return fail(got.error());
              return lan_rate(got->per_s, got->count);
            }};
  }

 private:
  template <typename Given>
  static Given placed(Given options, const Machines& machines) {
    options.machines = machines;
    return options;
  }

  static std::vector<LanRole> one_way() { return {{"sender", 1, 0}, {"receiver", 0, 1}}; }
  static std::vector<LanRole> both_ways() { return {{"sender", 1, 1}, {"receiver", 1, 1}}; }
  static std::vector<LanRole> job_roles(const char* store, unsigned workers) {
    if (workers == 0) return {{store, 0, 1}, {"producer", 1, 0}};
    return {{store, 1, 1}, {"producer", 1, 0}, {"workers", 0, 1, workers}};
  }
  // A job is acknowledged once two hosts have it. The third host may be behind at the end.
  static std::vector<LanRole> replica_roles() {
    return {{"hosts", 2, 2, 3}, {"producer", 1, 0}, {"workers", 0, 1}};
  }

  std::uint64_t shrunk(std::uint64_t count) const {
    return std::max<std::uint64_t>(count / setup_.shrink, 10);
  }
  // As many payloads as the link carries in a second.
  std::uint64_t events_of(std::size_t size) const {
    return shrunk(std::min(setup_.lan->link.mbit_per_s * 125'000 / size, default_messages(size)));
  }
  // As many round trips as fit into 0.3 s.
  std::uint32_t round_trips(const LinkShape& link) const {
    return static_cast<std::uint32_t>(shrunk(300'000 / (link.round_trip_us + 100)));
  }
  std::uint32_t round_trips() const { return round_trips(setup_.lan->link); }
  std::uint64_t job_count(std::uint64_t most) const {
    return shrunk(std::min(most, setup_.lan->link.mbit_per_s * 500));
  }

  JobsOptions jobs(unsigned workers) const {
    return {.count = job_count(100'000),
            .workers = workers,
            .window = 1'000,
            .client = true,
            .directory = setup_.directory};
  }

  ReplicasOptions replicas() const {
    return {.parts = {"rate"}, .count = job_count(50'000), .directory = setup_.directory};
  }

  HeadlineSetup setup_;
};

HeadlineMeasurement on_one_machine(std::string name, const LanWork& work) {
  return {std::move(name), [measure = work.measure]() -> Result<double> {
            const auto measured = measure({});
            if (!measured) return fail(measured.error());
            return measured->figure;
          }};
}

}  // namespace

std::vector<HeadlineMeasurement> lan_measurements(const HeadlineSetup& setup) {
  const LanMaker make(setup);
  const LinkShape link = setup.lan->link;
  const LinkShape slow{link.mbit_per_s, setup.lan->slow_round_trip_us};
  const LanWork empty_jobs = make.worker(200'000, Micros{0});
  const LanWork short_jobs = make.worker(1'000, Micros{1'000});
  std::vector<HeadlineMeasurement> all;
  const auto add = [&](const char* name, const LanWork& work, const char* need = "") {
    all.push_back(on_lan(name, link, work, need));
  };
  add("zmq_64kib", make.zmq_events(kLan64KiB));
  add("events_64kib", make.events(kLan64KiB));
  add(kLinkStream, make.tcp_stream());
  add("events_1mib", make.events(kLanMiB));
  add("zmq_1mib", make.zmq_events(kLanMiB));
  add("nats_100b", make.nats_events(), "nats");
  add("events_100b", make.events(kLanSmall));
  add("zmq_100b", make.zmq_events(kLanSmall));
  add("nats_round_trip_us", make.nats_round_trip(), "nats");
  add("round_trip_us", make.round_trip());
  add("zmq_round_trip_us", make.zmq_round_trip());
  add(kLinkRoundTrip, make.tcp_round_trip(link));

  add("client_adds", make.client_jobs(0));
  add("redis_adds", make.redis_jobs(0), "redis");
  add("client_jobs", make.client_jobs(2));
  add("redis_jobs", make.redis_jobs(2), "redis");

  add("unreplicated_jobs", make.replica_set(false));
  add("replicated_jobs", make.replica_set(true));
  add("jetstream_jobs", make.jetstream(), "jetstream");

  // As many frames as the link carries in two seconds.
  for (const FramesCase& one : frames_cases(setup, link.mbit_per_s * 250'000))
    all.push_back(on_lan(one.name, link, LanMaker::frames(one.options), one.need));

  all.push_back(on_lan(kLinkSlowRoundTrip, slow, make.tcp_round_trip(slow)));
  all.push_back(on_lan("worker_empty", slow, empty_jobs));
  all.push_back(on_one_machine("worker_empty_loopback", empty_jobs));
  all.push_back(on_lan("worker_1ms", slow, short_jobs));
  all.push_back(on_one_machine("worker_1ms_loopback", short_jobs));
  return all;
}

std::vector<HeadlineRow> lan_rows() {
  std::vector<HeadlineRow> rows;
  const char* group = "";
  auto unit = HeadlineUnit::kPerSecond;
  const auto add = [&](const char* name, const char* title, const char* ours, const char* against,
                       const char* theirs, bool peer) {
    rows.push_back({group, name, title, ours, {against, {theirs}, peer}, unit});
  };
  constexpr const char* kStream = "A plain TCP stream";

  group = "events";
  unit = HeadlineUnit::kMegabitsPerSecond;
  add("events_64kib", "Events of 64 KiB", "events_64kib", kStream, kLinkStream, false);
  add("events_1mib", "Events of 1 MiB", "events_1mib", kStream, kLinkStream, false);
  add("events_64kib_zmq", "Events of 64 KiB", "events_64kib", "libzmq", "zmq_64kib", true);
  add("events_1mib_zmq", "Events of 1 MiB", "events_1mib", "libzmq", "zmq_1mib", true);
  unit = HeadlineUnit::kPerSecond;
  add("events_100b_nats", "Events of 100 B", "events_100b", "NATS", "nats_100b", true);
  add("events_100b_zmq", "Events of 100 B", "events_100b", "libzmq", "zmq_100b", true);
  unit = HeadlineUnit::kMicroseconds;
  add("round_trip_nats", "Round trip", "round_trip_us", "NATS", "nats_round_trip_us", true);
  add("round_trip_zmq", "Round trip", "round_trip_us", "libzmq", "zmq_round_trip_us", true);

  group = "jobs";
  unit = HeadlineUnit::kPerSecond;
  add("client_adds", "Adds through a client", "client_adds", "Redis Streams", "redis_adds", true);
  add("client_jobs", "Added through a client and run", "client_jobs", "Redis Streams", "redis_jobs",
      true);

  group = "replicas";
  add("replicas_jetstream", "Jobs in a replica set", "replicated_jobs", "NATS JetStream",
      "jetstream_jobs", true);
  add("replicas_owner", "Jobs in a replica set", "replicated_jobs", "One owner node",
      "unreplicated_jobs", false);

  group = "worker";
  add("worker_empty", "Empty jobs over the slow link", "worker_empty", "One machine",
      "worker_empty_loopback", false);
  add("worker_1ms", "Jobs of 1 ms over the slow link", "worker_1ms", "One machine",
      "worker_1ms_loopback", false);
  std::ranges::copy(frames_rows(), std::back_inserter(rows));
  return rows;
}

}  // namespace headrace::bench
