// The command `headrace bench jobs`.
#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <vector>

#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/jobs/jobs.h"
#include "tools/bench/jobs/jobs_python.h"
#include "tools/bench/jobs/queue_jobs.h"

namespace headrace::bench {
namespace {

// A flag whose value becomes an option of the measured queue.
struct QueueFlag {
  const char* name;
  const char* option;
  const char* value_name;
  const char* help;
};

constexpr std::array kQueueFlags{
    QueueFlag{"type", "type", "TYPE", "Queue type: unordered, round_robin, keyed or ordered."},
    QueueFlag{"concurrency", "concurrency", "N", "The most jobs that run at once."},
    QueueFlag{"time-limit", "time_limit", "DURATION", "Time limit of each job."},
    QueueFlag{"rate", "rate", "RATE", "Rate limit of the queue, such as 5000/s."},
};

void add_jobs_options(cli::Options& options) {
  const JobsOptions usual;
  add_number(options, "size", 100, "Bytes in each payload.");
  add_number(options, "count", static_cast<Number>(usual.count), "Jobs in each phase.");
  add_number(options, "workers", usual.workers, "Workers, each in its own process.");
  add_number(options, "parallel", usual.parallel, "Jobs that each worker runs at once.");
  options.add()("level", cli::text_value("LEVEL")->default_value("disk"),
                "Durability level of the jobs: disk, os or memory.");
  add_number(options, "window", usual.window, "Adds that may be in progress at once.");
  add_number(options, "starts", usual.starts,
             "Jobs that are added one at a time, for the start latency.");
  add_number(options, "standing", 0, "Measure only adding and running beside a backlog of N jobs.");
  add_seconds(options, "standing-seconds", "10", "Length of the measurement with --standing.");
  options.add()("client", "Add the jobs through a client in a separate process.");
  options.add()("python", cli::text_value("PROGRAM")->implicit_value("", "python3"),
                "Measure only an empty Python handler, run by this interpreter. Default: python3.");
  add_directory(options);
  add_pin(options);
  add_secure(options);
}

void add_queue_options(cli::Options& options) {
  auto add = options.group("Queue features");
  for (const QueueFlag& flag : kQueueFlags)
    add(flag.name, cli::text_value(flag.value_name), flag.help);
  add("keys", cli::number_value(0),
      "Ordering keys, which the jobs get in turn. With keys, the default type is keyed.");
  add("unique", "Give each job a deduplication key of its own.");
  add("tag", "Give each job one of five tags.");
  add("traceparent", "Give each job the header traceparent, as tracing does.");
  add("batch", cli::number_value(QueueJobsOptions().batch), "Jobs in each batch.");
  add("seconds", cli::text_value("DURATION")->default_value("15"),
      "End the measurement after this time, even if jobs remain.");
}

// Returns the first of these flags that is on the command line, or an empty string.
std::string first_given(const cli::Options& options, std::initializer_list<const char*> names) {
  for (const std::string name : names) {
    if (options.given(name)) return "--" + name;
  }
  return {};
}

std::string first_queue_flag(const cli::Options& options) {
  for (const QueueFlag& flag : kQueueFlags) {
    if (options.given(flag.name)) return first_given(options, {flag.name});
  }
  return first_given(options, {"keys", "unique", "tag", "traceparent", "batch", "seconds"});
}

int run_queue_jobs(const cli::Options& options, Reader& reader, const JobsOptions& jobs) {
  const auto other =
      first_given(options, {"window", "starts", "standing", "standing-seconds", "python"});
  if (!other.empty())
    return options.wrong(other + " does not go with " + first_queue_flag(options));
  const JobsOptions usual = QueueJobsOptions().jobs;
  QueueJobsOptions given{jobs};
  if (!options.given("workers")) given.jobs.workers = usual.workers;
  if (!options.given("parallel")) given.jobs.parallel = usual.parallel;
  for (const QueueFlag& flag : kQueueFlags) {
    if (options.has(flag.name)) given.queue.set(flag.option, options.text(flag.name));
  }
  reader.number("keys", given.keys);
  given.unique = options.has("unique");
  given.tag = options.has("tag");
  given.traceparent = options.has("traceparent");
  reader.number("batch", given.batch);
  reader.seconds("seconds", given.time);
  return finish(options, reader, checked(given), measure_queue_jobs);
}

}  // namespace

int run_jobs_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench jobs", "[OPTION...]",
      "Measure how many jobs per second are added and run, and how soon a job starts.\n\n"
      "With an option under \"Queue features\", measure only jobs that are added in batches and "
      "run "
      "meanwhile. One worker with four slots runs them, unless you pass --workers or --parallel. "
      "For a plain queue to compare with, pass --type unordered.");
  add_jobs_options(options);
  add_queue_options(options);
  options.example("headrace bench jobs --workers 2 --level os");
  options.example("headrace bench jobs --type keyed --keys 1000");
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
  if (!first_queue_flag(options).empty()) return run_queue_jobs(options, reader, given);
  if (!options.has("python")) return finish(options, reader, checked(given), measure_jobs);
  const auto other = first_given(
      options, {"workers", "window", "starts", "standing", "standing-seconds", "client", "secure"});
  if (!other.empty()) return options.wrong(other + " does not go with --python");
  return finish(options, reader, checked(PythonJobsOptions{given, options.text("python")}),
                measure_python_jobs);
}

}  // namespace headrace::bench
