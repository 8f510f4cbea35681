// The command `headrace bench replicas`.
#include <array>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/bench/cluster/replicas.h"
#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_report.h"
#include "tools/cli/options.h"

namespace headrace::bench {
namespace {

struct ReplicasNumber {
  const char* name;
  std::uint64_t ReplicasOptions::*field;
  const char* help;
};

constexpr std::array<ReplicasNumber, 7> kReplicasNumbers{{
    {"count", &ReplicasOptions::count, "Jobs for the part rate."},
    {"window", &ReplicasOptions::window, "The most adds that await their acknowledgement."},
    {"starts", &ReplicasOptions::starts, "Jobs for the part latency, added one at a time."},
    {"waiting", &ReplicasOptions::waiting, "Jobs that wait in the set during the part failover."},
    {"rounds", &ReplicasOptions::rounds, "Repetitions of the parts failover and promote."},
    {"copy-mb", &ReplicasOptions::copy_mb, "Megabytes of payloads for the part copy."},
    {"load", &ReplicasOptions::load, "Jobs per second during failover, promote and copy."},
}};

constexpr const char* kHowToReadReplicas =
    "A figure without a suffix is for the replica set, and a ratio divides it by the unreplicated "
    "figure. failover is the time from SIGKILL to the start of the next job that is added. promote "
    "and copy_longest_wait are the longest time for which a job waited meanwhile. All processes "
    "share this machine's processors and one disk.";

}  // namespace

int run_replicas_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench replicas", "[OPTION...]",
      "Measure a replica set with three hosts on loopback, beside one unreplicated owner node. A "
      "producer and a worker without a store add and run jobs of 100 bytes. The command fails if a "
      "job is lost. These are the parts:\n\n"
      "  rate      jobs added and run per second\n"
      "  latency   the time from an add to the start of the job\n"
      "  failover  the pause after the primary is killed\n"
      "  promote   the pause during a planned switchover\n"
      "  copy      the time to add a third host under load");
  ReplicasOptions given;
  auto add = options.add();
  add("only", cli::texts_value("PART"), "Measure only this part. May be repeated.");
  for (const auto& [name, field, help] : kReplicasNumbers) {
    add(name, cli::number_value(static_cast<std::int64_t>(given.*field)), help);
  }
  add("jetstream",
      "Also measure rate and latency of a JetStream work queue on three NATS servers. Needs "
      "nats-server, the headers of libnats and a C compiler.");
  add("dir", cli::text_value("DIR")->default_value(given.directory.string()),
      "A folder on the disk to measure. Temporary files there are removed.");
  options.example("headrace bench replicas --only rate --only latency --jetstream");
  if (const auto code = options.parse(arguments)) return *code;

  for (const auto& number : kReplicasNumbers) {
    const auto value = options.number(number.name, 0, INT64_MAX);
    if (!value) return options.wrong(value.error().message);
    given.*number.field = *value;
  }
  if (const auto parts = options.all("only"); !parts.empty()) {
    given.parts = {parts.begin(), parts.end()};
  }
  given.jetstream = options.has("jetstream");
  given.directory = options.text("dir");
  const auto good = checked(std::move(given));
  if (!good) return options.wrong(good.error().message);
  const auto report = measure_replicas(*good, progress_for(options));
  if (!report) return cli::failure(report.error());
  print_report(options, *report, kHowToReadReplicas);
  return cli::kDone;
}

}  // namespace headrace::bench
