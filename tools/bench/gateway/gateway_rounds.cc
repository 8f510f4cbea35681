#include "tools/bench/gateway/gateway_rounds.h"

#include <fstream>
#include <nlohmann/json.hpp>
#include <thread>

#include "tools/bench/command/in_range.h"
#include "tools/bench/gateway/gateway_roles.h"
#include "tools/bench/must.h"
#include "tools/bench/other_systems/peer_program.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

struct GatewayRow {
  std::string_view name, unit;
  std::uint64_t jobs;
  bool has_worker;
  double (*produce)(const GatewayTrial&);
};

constexpr GatewayRow kGatewayRows[] = {
    {"single_adds", "jobs/s", 30'000, false, time_single_adds},
    {"batched_adds", "jobs/s", 200'000, false, time_batched_adds},
    {"empty_jobs", "jobs/s", 100'000, true, time_empty_jobs},
    {"start", "us", 500, true, time_job_starts}};

// Returns the string `key` from the JSON lines that a program has printed, or an empty string.
std::string printed_member(const std::string& file, const char* key) {
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) {
    const auto json = nlohmann::json::parse(line, nullptr, false);
    if (json.contains(key)) return json.at(key).get<std::string>();
  }
  return {};
}

// Throws as soon as a role has failed.
void watch_crew_until(Crew& crew, std::string_view what, const std::function<bool()>& reached) {
  const auto check = [&] {
    must(crew.running());
    return reached();
  };
  must(await_that(check, kCase, what, Millis{20}));
}

GatewayAccess start_gateway(Crew& crew, const Scratch& scratch, const std::string& node) {
  const auto token = scratch.file("token.json"), tokens = scratch.file("tokens.toml");
  const auto log = scratch.file("gateway.log");
  if (!run_headrace({"gateway", "token", "bench", "--json"}, token))
    throw std::runtime_error("`headrace gateway token` has failed");
  std::ofstream(tokens) << printed_member(token, "entry");
  must(start_logged(crew,
                    {std::getenv("HEADRACE_BENCH_LAUNCHER"), "gateway", "--tokens", tokens,
                     "--http", "0", "--node", node, "--json"},
                    log));
  watch_crew_until(crew, "the gateway", [&] { return !printed_member(log, "url").empty(); });
  const auto url = printed_member(log, "url");
  return {static_cast<std::uint16_t>(std::stoul(url.substr(url.rfind(':') + 1))),
          printed_member(token, "secret")};
}

double run_gateway_trial(const GatewayRow& row, std::uint64_t jobs, bool over_http,
                         const GatewayOptions& options) {
  const auto scratch = must(Scratch::make(options.directory));
  GatewayTrial trial(jobs);
  trial.confirm = options.confirm;
  const Shared<double> figure;
  Crew crew;  // The destructor ends the owner, the gateway and the worker.
  const auto start = [&](const char* name, const std::function<void()>& role) {
    must(crew.start(name, {}, [&] {
      role();
      return Result<void>{};
    }));
  };
  MeetingPoint& owner = trial.board->owner;
  start("owner", [&] {
    const Node node = must(owner.open({.data = scratch->file("owner"), .note = print_warning}));
    owner.tell(node.endpoint());
    std::this_thread::sleep_for(kCase);
  });
  watch_crew_until(crew, "the owner", [&] { return owner.told != 0; });
  if (over_http) trial.gateway = start_gateway(crew, *scratch, must(owner.wait()));
  if (row.has_worker) start("worker", [&] { run_trial_worker(trial); });
  start("producer", [&] { *figure = row.produce(trial); });
  watch_crew_until(crew, "the producer", [&] { return crew.pid("producer") < 0; });
  return *figure;
}

nlohmann::json measure_gateway_row(const GatewayRow& row, const GatewayOptions& options,
                                   const Progress& progress) {
  const auto jobs = std::max<std::uint64_t>(row.jobs / options.shrink, 2);
  std::vector<double> http, native;
  for (unsigned round = 0; round < options.rounds; ++round) {
    if (progress) progress(row.name, static_cast<double>(round) / options.rounds);
    for (const bool over_http : {round % 2 == 0, round % 2 != 0}) {
      const double figure = run_gateway_trial(row, jobs, over_http, options);
      (over_http ? http : native).push_back(figure);
    }
  }
  return {{"name", row.name},
          {"unit", row.unit},
          {"jobs", jobs},
          {"gateway", median(http)},
          {"native", median(native)},
          {"ratio", median(http) / median(native)},
          {"every_round", {{"gateway", http}, {"native", native}}}};
}

}  // namespace

Result<GatewayOptions> checked(GatewayOptions options) {
  for (const auto& name : options.rows) {
    if (std::ranges::count(kGatewayRows, name, &GatewayRow::name) == 0)
      return fail(Code::kInvalid, "unknown row '" + name + "'; --help lists the rows");
  }
  for (const auto& good :
       {in_range("rounds", options.rounds, 1, 100), in_range("shrink", options.shrink, 1, 100'000),
        check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<nlohmann::json> measure_gateway(const GatewayOptions& options, const Progress& progress) {
  nlohmann::json report{
      {"rounds", options.rounds}, {"shrink", options.shrink}, {"confirm", options.confirm}};
  for (const auto& row : kGatewayRows) {
    if (!options.rows.empty() && std::ranges::count(options.rows, row.name) == 0) continue;
    try {
      report["rows"].push_back(measure_gateway_row(row, options, progress));
    } catch (const std::exception& error) {
      return fail(Code::kInternal, std::string(row.name) + ": " + error.what());
    }
  }
  return report;
}

}  // namespace headrace::bench
