#include "tools/bench/jobs/queue_jobs.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "core/queue/queue_spec.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {
namespace {

constexpr const char* kMeasuredQueue = "bench";
constexpr const char* kSampleTrace = "00-5f2c81d07a9e4b36a1c8e03d94b7f652-3e9a60c4d1b8f275-01";
constexpr std::uint32_t kLargestQueueBatch = 100'000;

std::vector<JobSpec> queue_batch(const QueueJobsOptions& options, std::uint64_t first) {
  std::vector<JobSpec> specs;
  const auto end = std::min(options.jobs.count, first + options.batch);
  for (auto number = first; number < end; ++number) {
    JobSpec& spec = specs.emplace_back(job_number(number, options.jobs));
    if (options.keys > 0) spec.key = std::to_string(number % options.keys);
    if (options.unique) spec.unique = std::to_string(number);
    if (options.tag) spec.tags.push_back('t' + std::to_string(number % 5));
    if (options.traceparent) spec.headers.emplace("traceparent", kSampleTrace);
  }
  return specs;
}

// Runs in the producer's process.
QueueJobsResult lead_queue_jobs(const QueueJobsOptions& options, JobsBoard& board,
                                Producer& producer) {
  ParamSet queue = options.queue;
  queue.set("topics", job_number(0, options.jobs).topic);
  // The warm-up comes first, because a low rate would make it last long.
  must(warm_up(board, producer, options.jobs));
  must(producer.queues().set(kMeasuredQueue, std::move(queue)));

  const auto began = now_ns();
  const auto in_time = [&] { return now_ns() - began < Nanos(options.time).count(); };
  for (std::uint64_t first = 0; first < options.jobs.count && in_time(); first += options.batch) {
    must(producer.add_many(queue_batch(options, first)));
  }
  must_reach("the jobs to finish", [&] {
    return !in_time() || (board.ran() == options.jobs.count && !must(any_unfinished(producer)));
  });
  const auto ran = board.ran();
  return {static_cast<double>(ran) / elapsed(began), ran, board.repeated()};
}

// The distance between the numbers of two consecutive jobs of one order, or 0 if there is no order.
std::uint64_t order_stride(const QueueJobsOptions& options) {
  job::QueueSpec queue;
  if (!job::read_options(queue, options.queue)) return 0;
  if (queue.shape.type == job::QueueType::kOrdered) return 1;
  return queue.shape.type == job::QueueType::kKeyed ? options.keys : 0;
}

Result<void> check_start_order(const Starts& starts, std::uint64_t stride) {
  for (auto number = stride; stride > 0 && number < starts.size(); ++number) {
    const std::int64_t earlier = starts[number - stride];
    const std::int64_t later = starts[number];
    if (later == 0 || (earlier != 0 && earlier <= later)) continue;
    return fail(Code::kInternal, "job " + std::to_string(number) + " started before job " +
                                     std::to_string(number - stride) + " of the same order");
  }
  return {};
}

}  // namespace

Result<QueueJobsOptions> checked(QueueJobsOptions options) {
  if (const auto jobs = checked(options.jobs); !jobs) return fail(jobs.error());
  if (const auto good = in_range("batch", options.batch, 1, kLargestQueueBatch); !good) {
    return fail(good.error());
  }
  if (options.time < Millis{100} || options.time > Millis{300'000}) {
    return fail(Code::kInvalid, "seconds: give 0.1 to 300");
  }
  if (options.keys > 0 && !options.queue.contains("type")) options.queue.set("type", "keyed");
  const auto queue = job::change_options(kMeasuredQueue, {}, options.queue);
  if (!queue) return fail(queue.error());
  return options;
}

Result<QueueJobsResult> measure_queue_jobs(const QueueJobsOptions& options,
                                           const Progress& progress) {
  const auto scratch = Scratch::make(options.jobs.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<JobsBoard> board;
  const Shared<QueueJobsResult> result;
  Starts starts(options.jobs.count);
  board->owner.security = Security(options.jobs.secure);
  const auto lead = [&](Producer& producer) -> Result<void> {
    *result = lead_queue_jobs(options, *board, producer);
    return {};
  };
  const auto tick = [&] {
    const double done = static_cast<double>(board->ran()) / static_cast<double>(starts.size());
    if (progress) progress("adding and running", done);
  };
  const auto ended =
      run_roles(*board, starts, options.jobs, (*scratch)->file("owner"), options.jobs.workers, lead,
                tick)
          .and_then([&] { return check_start_order(starts, order_stride(options)); });
  if (!ended) return fail(ended.error());
  if (result->ran == 0) return fail(Code::kTimeout, "no job ran within the time of --seconds");
  return *result;
}

nlohmann::json to_json(const QueueJobsOptions& options, const QueueJobsResult& result) {
  auto queue = nlohmann::json::object();
  for (const auto& [name, value] : options.queue) queue[name] = value.as_text().value_or("");
  return {{"size", options.jobs.size},
          {"count", options.jobs.count},
          {"workers", options.jobs.workers},
          {"parallel", options.jobs.parallel},
          {"level", to_string(options.jobs.level)},
          {"client", options.jobs.client},
          {"pin", options.jobs.pin},
          {"secure", options.jobs.secure},
          {"directory", options.jobs.directory.string()},
          {"queue", queue},
          {"keys", options.keys},
          {"unique", options.unique},
          {"traceparent", options.traceparent},
          {"tag", options.tag},
          {"batch", options.batch},
          {"seconds", static_cast<double>(options.time.count()) / 1e3},
          {"both_per_s", result.both_per_s},
          {"ran", result.ran},
          {"repeated", result.repeated}};
}

}  // namespace headrace::bench
