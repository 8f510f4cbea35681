#include "tools/bench/jobs/changes.h"

#include <nlohmann/json.hpp>

#include "core/base/random.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {
namespace {

constexpr std::uint32_t kMostChangedJobs = 10'000'000;
constexpr std::size_t kAddedForChangesAtOnce = 5'000;

// Returns the number of jobs in the chosen half.
std::uint64_t add_jobs_to_change(Client& client, const ChangesOptions& options) {
  Random random(1);
  std::uint64_t chosen = 0;
  std::vector<JobSpec> jobs;
  for (std::uint32_t n = 0; n < options.count; ++n) {
    const auto half = random.below(2);
    chosen += half;
    JobSpec& job = jobs.emplace_back(JobSpec{.topic = "bench.changed", .params = {{"half", half}}});
    if (options.keys > 0) job.key = std::to_string(n % options.keys);
    if (jobs.size() == kAddedForChangesAtOnce || n + 1 == options.count)
      must(client.add_many(std::exchange(jobs, {}), kCase));
  }
  return chosen;
}

// Returns the seconds that the change took.
double time_change(Client& client, const JobFilter& filter, std::uint64_t expected) {
  const auto began = now_ns();
  if (must(client.jobs().change_all(filter, {.priority = 9}, kCase)).count != expected)
    throw std::runtime_error("the change has not covered exactly the selected jobs");
  return elapsed(began);
}

ChangesResult lead_changes(const std::string& endpoint, const ChangesOptions& options) {
  Client client = must(Client::connect({.endpoint = endpoint}));
  const Client prober = must(Client::connect({.endpoint = endpoint}));
  const auto chosen = add_jobs_to_change(client, options);
  ChangesResult result;
  result.pauses = must(pauses_during(prober, [&] {
    result.half_s = time_change(client, {.where = "half = 1"}, chosen);
    result.all_s = time_change(client, {}, options.count);
  }));
  return result;
}

}  // namespace

Result<ChangesOptions> checked(ChangesOptions options) {
  for (const auto& good :
       {in_range("count", options.count, 1, kMostChangedJobs),
        in_range("keys", options.keys, 0, kMostChangedJobs), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<ChangesResult> measure_changes(const ChangesOptions& options, const Progress& /*progress*/) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<JobsBoard> board;
  const Shared<ChangesResult> result;
  Starts starts(1);
  const auto lead = [&](Producer& /*producer*/) {
    return board->owner.wait().map(
        [&](const std::string& endpoint) { *result = lead_changes(endpoint, options); });
  };
  const JobsOptions roles{.client = true, .directory = options.directory};
  return run_roles(*board, starts, roles, (*scratch)->file("owner"), 0, lead, {}).map([&] {
    return *result;
  });
}

nlohmann::json to_json(const ChangesOptions& options, const ChangesResult& result) {
  return {{"count", options.count},
          {"keys", options.keys},
          {"half_s", result.half_s},
          {"all_s", result.all_s},
          {"longest_pause_ms", result.pauses.longest_ms},
          {"slow_iterations", result.pauses.slow_iterations}};
}

}  // namespace headrace::bench
