// The command `headrace bench workflows`.
#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/jobs/workflows.h"

namespace headrace::bench {
namespace {

constexpr std::uint32_t kUsualPythonParts = 10'000;

constexpr std::string_view kHowToReadWorkflows =
    "The rates are medians of the rounds, and ratio is parts_per_s / baseline_per_s.\n"
    "longest_pause_ms, for C++, is the longest time in any round between two answers\n"
    "of the owner to a probe every 5 ms, after the add. No iteration of its loop took\n"
    "longer. slow_iterations counts those above 50 ms, in the worst round.\n";

}  // namespace

int run_workflows_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench workflows", "[OPTION...]",
      "Measure a workflow whose root waits for many parts, from a client's add to the root's "
      "result. Each round also measures the same number of plain jobs.\n\n"
      "With --python, the parts are typed tasks, and the baseline is that of --celery.");
  WorkflowsOptions given;
  add_number(options, "count", given.count, "Parts of the workflow. With --python: 10000.");
  add_number(options, "workers", given.workers, "Processes that run the parts.");
  add_number(options, "rounds", given.rounds, "Rounds of both measurements.");
  options.add()("python", cli::text_value("PROGRAM")->implicit_value("", "python3"),
                "Measure Python tasks, run by this interpreter. Default: python3.");
  options.add()("celery",
                "Also measure a Celery chord. Needs redis-server and the Python package "
                "celery[redis].");
  add_directory(options);
  options.example("headrace bench workflows --count 25000");
  options.example("headrace bench workflows --python --celery");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  reader.number("workers", given.workers);
  reader.number("rounds", given.rounds);
  given.directory = options.text("dir");
  given.celery = options.has("celery");
  if (options.has("python")) {
    given.python = options.text("python");
    if (!options.given("count")) given.count = kUsualPythonParts;
  }
  return finish(options, reader, checked(given), measure_workflows, kHowToReadWorkflows);
}

}  // namespace headrace::bench
