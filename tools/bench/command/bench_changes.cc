// The command `headrace bench changes`.
#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/jobs/changes.h"

namespace headrace::bench {

int run_changes_bench(const cli::Arguments& arguments) {
  cli::Options options("bench changes", "[OPTION...]",
                       "Measure a change of the priority of many waiting jobs: first of a random "
                       "half of them, and then of all.");
  ChangesOptions given;
  add_number(options, "count", given.count, "Waiting jobs.");
  add_number(options, "keys", given.keys, "Ordering keys among the jobs.");
  add_directory(options);
  options.example("headrace bench changes --keys 1000");
  if (const auto code = options.parse(arguments)) return *code;
  Reader reader(options);
  reader.number("count", given.count);
  reader.number("keys", given.keys);
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_changes,
                "longest_pause_ms is the longest time between two answers of the owner to a\n"
                "probe every 5 ms. No iteration of its loop took longer. slow_iterations is\n"
                "the number of iterations above 50 ms, as the owner has counted them.\n");
}

}  // namespace headrace::bench
