#include "tools/bench/cluster/replicas.h"

#include <algorithm>
#include <cstring>
#include <nlohmann/json.hpp>
#include <random>
#include <utility>
#include <vector>

#include "headrace/replicas.h"
#include "tools/bench/cluster/replica_load.h"
#include "tools/bench/cluster/replica_rig.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/must.h"
#include "tools/bench/other_systems/jetstream.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr std::uint64_t kMostReplicaRounds = 100;
constexpr std::size_t kCopiedPayloadBytes = 50'000;
constexpr Millis kReplicaAudit{60'000};

// Adds jobs that nobody consumes. The payloads are random, so that the store cannot compress them.
void add_waiting_jobs(Node& node, std::uint64_t count, std::size_t bytes) {
  const std::uint64_t batch_size = std::min<std::uint64_t>(2'000, 1'000'000 / bytes);
  std::mt19937_64 random(std::random_device{}());
  for (std::uint64_t added = 0; added < count; added += batch_size) {
    std::vector<JobSpec> batch(std::min(batch_size, count - added));
    for (JobSpec& spec : batch) {
      spec.topic = "bench.replicas.wait";
      spec.payload.resize(bytes);
      for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
        const std::uint64_t word = random();
        std::memcpy(&spec.payload[at], &word, std::min(sizeof word, bytes - at));
      }
    }
    must(node.jobs().add_many(std::move(batch), kReplicaAudit));
  }
}

// Checks that the jobs without a consumer are all there, and that all others have finished.
void expect_unfinished_jobs(Node& node, std::uint64_t expected) {
  std::uint64_t found = 0;
  const auto matches = [&] {
    const JobFigures figures = must(node.queues().list(kReplicaAudit)).figures;
    found = figures.queued + figures.delayed + figures.active;
    return found == expected;
  };
  if (await_that(matches, kReplicaAudit, "the outcomes", Millis{20})) return;
  throw std::runtime_error("jobs are lost or stalled: " + std::to_string(found) +
                           " are unfinished instead of " + std::to_string(expected));
}

class ReplicaParts final {
 public:
  ReplicaParts(const ReplicasOptions& options, const Progress& progress, nlohmann::json& report)
      : options_(options), progress_(progress), report_(report) {}

  double rate_with(unsigned replicas) {
    ReplicaRig rig({.hosts = std::max(replicas, 1U),
                    .replicas = replicas,
                    .jobs = options_.count,
                    .machines = options_.machines});
    run(rig, "adding and running" + side(replicas), [&](Node& node) {
      const auto producer = producer_of(node);
      const auto count = static_cast<double>(options_.count);
      const auto began = now_ns();
      Pipeline pipeline(*producer, window());
      for (std::uint64_t i = 0; i < options_.count && pipeline.add(ReplicaRig::job(i)); ++i) {
        rig.board().done.store(static_cast<double>(i) / count, std::memory_order_relaxed);
      }
      must(pipeline.finish());
      must_reach("all jobs to run", [&] { return rig.board().ran == options_.count; });
      must_reach("all outcomes", [&] { return !must(any_unfinished(*producer)); });
      figures_[0] = count / elapsed(began);
    });
    return figures_[0];
  }

  void rate() {
    const double alone = rate_with(0);
    const double replicated = rate_with(kRigHosts);
    report_["count"] = options_.count;
    report_["jobs_per_s"] = replicated;
    report_["jobs_per_s_unreplicated"] = alone;
    report_["jobs_per_s_ratio"] = replicated / alone;
  }

  void latency() {
    const double alone = latency_with(0);
    const double replicated = latency_with(kRigHosts);
    report_["starts"] = options_.starts;
    report_["start_p50_us"] = replicated;
    report_["start_p50_us_unreplicated"] = alone;
    report_["start_p50_us_ratio"] = replicated / alone;
  }

  void failover() {
    ReplicaRig rig({.jobs = most_load()});
    run(rig, "killing the primary", [&](Node& node) {
      add_waiting_jobs(node, options_.waiting, 100);
      SteadyLoad load(rig, node, options_.load, window());
      for (std::uint64_t round = 0; round < options_.rounds; ++round) {
        auto& host = rig.board().hosts.at(await_healthy_primary(node));
        load.next_start_after(now_ns());
        host.killed_ns = 0;
        host.wanted = false;
        must_reach("the host to be killed", [&] { return host.killed_ns != 0; });
        // A job that was due while the process died may still have run through the old primary.
        const auto resumed_ns = load.next_start_after(now_ns());
        figures_[round] = static_cast<double>(resumed_ns - host.killed_ns) / 1e9;
        host.wanted = true;
        must(await(host.point.told, 1, kCase, "the host to restart"));
        rig.board().done = static_cast<double>(round + 1) / static_cast<double>(options_.rounds);
      }
      load.finish();
      expect_unfinished_jobs(node, options_.waiting);
    });
    report_["waiting"] = options_.waiting;
    report_rounds("failover");
  }

  void promote() {
    ReplicaRig rig({.jobs = most_load()});
    run(rig, "promoting", [&](Node& node) {
      SteadyLoad load(rig, node, options_.load, window());
      for (std::uint64_t round = 0; round < options_.rounds; ++round) {
        const unsigned next = (await_healthy_primary(node) + 1) % kRigHosts;
        load.next_start_after(now_ns());
        const auto began = now_ns();
        must(node.replicas().promote(kRigSet, ReplicaRig::host_name(next)));
        figures_[round] = load.longest_wait_since(began);
        rig.board().done = static_cast<double>(round + 1) / static_cast<double>(options_.rounds);
      }
      load.finish();
      expect_unfinished_jobs(node, 0);
    });
    report_rounds("promote");
  }

  void copy() {
    ReplicaRig rig({.replicas = kRigHosts - 1, .jobs = most_load()});
    run(rig, "copying to a new host", [&](Node& node) {
      const auto jobs = options_.copy_mb * 1'000'000 / kCopiedPayloadBytes;
      add_waiting_jobs(node, jobs, kCopiedPayloadBytes);
      rig.board().done = 0.5;
      SteadyLoad load(rig, node, options_.load, window());
      const auto newcomer = ReplicaRig::host_name(kRigHosts - 1);
      const auto began = now_ns();
      must(node.replicas().add(kRigSet, newcomer));
      figures_[0] = elapsed(began);
      figures_[1] = load.longest_wait_since(began);
      must(node.replicas().promote(kRigSet, newcomer));  // The check then reads the copy.
      load.finish();
      expect_unfinished_jobs(node, jobs);
    });
    report_["copy_mb"] = options_.copy_mb;
    report_["copy_s"] = figures_[0];
    report_["copy_longest_wait_s"] = figures_[1];
  }

 private:
  std::uint32_t window() const { return static_cast<std::uint32_t>(options_.window); }
  std::uint64_t most_load() const { return options_.load * 3'600; }

  void run(ReplicaRig& rig, const std::string& what, const ReplicaRig::Lead& lead) {
    must(rig.run(options_.directory, lead, [&](double done) {
      if (progress_) progress_(what, done);
    }));
    report_["repeated"] = report_["repeated"].get<std::uint64_t>() + rig.board().repeated;
  }

  void report_rounds(const std::string& part) {
    const std::vector<double> seconds(figures_.begin(), figures_.begin() + options_.rounds);
    report_["rounds"] = options_.rounds;
    report_[part + "_p50_s"] = median(seconds);
    report_[part + "_max_s"] = std::ranges::max(seconds);
  }

  static std::string side(unsigned replicas) {
    return replicas == 0 ? ", unreplicated" : ", replicated";
  }

  double latency_with(unsigned replicas) {
    ReplicaRig rig({std::max(replicas, 1U), replicas, options_.starts});
    run(rig, "one job at a time" + side(replicas), [&](Node& node) {
      const auto producer = producer_of(node);
      std::vector<double> spent_us;
      for (std::uint64_t i = 0; i < options_.starts; ++i) {
        auto spec = ReplicaRig::job(i);
        const auto called = now_ns();
        must(producer->run(std::move(spec), kReplicaAudit));
        spent_us.push_back(static_cast<double>(rig.start_ns(i) - called) / 1e3);
        rig.board().done = static_cast<double>(i) / static_cast<double>(options_.starts);
      }
      figures_[0] = median(std::move(spent_us));
    });
    return figures_[0];
  }

  const ReplicasOptions& options_;
  const Progress& progress_;
  nlohmann::json& report_;
  SharedArray<double> figures_{kMostReplicaRounds};  // From the producer's process.
};

}  // namespace

Result<ReplicasOptions> checked(ReplicasOptions options) {
  for (const auto& part : options.parts) {
    if (ReplicasOptions{}.parts.contains(part)) continue;
    return fail(Code::kInvalid,
                "unknown part '" + part + "': give rate, latency, failover, promote or copy");
  }
  if (options.jetstream && !options.parts.contains("rate") && !options.parts.contains("latency")) {
    return fail(Code::kInvalid, "--jetstream needs the part rate or latency");
  }
  for (const auto& good :
       {in_range("count", options.count, 1, 100'000'000),
        in_range("window", options.window, 1, 65'536),
        in_range("starts", options.starts, 1, 1'000'000),
        in_range("waiting", options.waiting, 0, 100'000'000),
        in_range("rounds", options.rounds, 1, kMostReplicaRounds),
        in_range("copy-mb", options.copy_mb, 1, 100'000),
        in_range("load", options.load, 1, 100'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<double> measure_replica_rate(const ReplicasOptions& options, bool replicated) {
  const Progress silent;
  nlohmann::json report{{"repeated", 0}};
  try {
    return ReplicaParts(options, silent, report).rate_with(replicated ? kRigHosts : 0);
  } catch (const std::runtime_error& error) {
    return fail(Code::kInternal, error.what());
  }
}

Result<nlohmann::json> measure_replicas(const ReplicasOptions& options, const Progress& progress) {
  nlohmann::json report{{"directory", options.directory.string()},
                        {"window", options.window},
                        {"load", options.load},
                        {"acknowledged", "synced to disk on two of three hosts"},
                        {"acknowledged_unreplicated", "synced to disk on one host"},
                        {"lost", 0},
                        {"repeated", 0}};
  // JetStream comes first, so that a missing program is reported at once.
  if (options.jetstream) {
    const auto figures = measure_jetstream(options, progress);
    if (!figures) return fail(figures.error());
    report.update(*figures);
  }
  ReplicaParts parts(options, progress, report);
  try {
    if (options.parts.contains("rate")) parts.rate();
    if (options.parts.contains("latency")) parts.latency();
    if (options.parts.contains("failover")) parts.failover();
    if (options.parts.contains("promote")) parts.promote();
    if (options.parts.contains("copy")) parts.copy();
  } catch (const std::runtime_error& error) {
    return fail(Code::kInternal, error.what());
  }
  return report;
}

}  // namespace headrace::bench
