#include "tools/bench/jobs/fan_in.h"

#include <thread>

#include "headrace/client.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {
namespace {

constexpr const char* kFanInRoot = "bench.root";

JobOutcome count_successful_parts(RunningJob& root) {
  const PartReader reader = root.part_reader();
  std::uint64_t count = 0;
  for (std::optional<std::size_t> next = 0; next;) {
    const auto page = reader.page(*next);
    if (!page) return JobOutcome::cancel(page.error().message);
    for (const JobPart& part : page->parts) count += part.state == JobState::kSucceeded ? 1 : 0;
    next = page->next;
  }
  return JobOutcome::ok(count);
}

Workflow fan_in_of(std::uint64_t parts, const JobsOptions& options, bool warms_up = false) {
  Workflow workflow{.job = {.topic = kFanInRoot}};
  workflow.parts.reserve(parts);
  for (std::uint64_t n = 0; n < parts; ++n)
    workflow.parts.push_back({job_number(warms_up ? kWarmUp : n, options)});
  return workflow;
}

void await_fan_in(Client& client, const JobId& root, std::uint64_t parts) {
  const JobInfo ended = must(client.wait(root, kCase));
  if (ended.result == Value(parts)) return;
  throw std::runtime_error("the root has not seen a success of every part: " + ended.error);
}

FanInResult lead_fan_in(JobsBoard& board, const JobsOptions& options) {
  Node merger = must(join(board.owner));
  const Consumer consumer = must(merger.consume(kFanInRoot, count_successful_parts));
  Client client = must(Client::connect({.endpoint = must(board.owner.wait())}));
  await_fan_in(client, must(client.add_workflow(fan_in_of(1, options, true))).id, 1);

  FanInResult result;
  const auto began = now_ns();
  const JobId root = must(client.add_workflow(fan_in_of(options.count, options), kCase)).id;
  result.add_s = elapsed(began);
  result.pauses = must(pauses_during(client, [&] {
    await_fan_in(client, root, options.count);
    result.total_s = elapsed(began);
    // The owner now erases the outcomes, which is much less work than running the parts.
    std::this_thread::sleep_for(std::chrono::duration<double>(result.total_s / 2));
  }));
  return result;
}

}  // namespace

Result<FanInResult> measure_fan_in(const JobsOptions& options) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<JobsBoard> board;
  const Shared<FanInResult> result;
  Starts starts(options.count);
  const auto lead = [&](Producer& producer) {
    return warm_up(*board, producer, options).map([&] { *result = lead_fan_in(*board, options); });
  };
  const auto ended =
      run_roles(*board, starts, options, (*scratch)->file("owner"), options.workers, lead, {});
  if (!ended) return fail(ended.error());
  result->rss_mb = board->peak_mb;
  return *result;
}

}  // namespace headrace::bench
