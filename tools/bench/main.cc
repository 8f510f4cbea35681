// The program `headrace-bench`, which takes the arguments of `headrace bench`.
#include "tools/bench/command/bench_command.h"
#include "tools/cli/commands.h"
#include "transport/system/programs.h"

int main(int argc, char** argv) {
  using namespace headrace;
  // Some benchmarks start `headrace`. That program has set its own path if it has started this one.
  const auto usual = transport::own_program().replace_filename("headrace");
  ::setenv("HEADRACE_BENCH_LAUNCHER", usual.c_str(), 0);
  ::setenv("HEADRACE_ALLOW_PLAIN_AUTHORITY", "1", 0);  // The benchmarks run only their own jobs.
  return cli::run_main({argv + 1, argv + argc}, [](const cli::Arguments& arguments) {
    return cli::serve_launcher(arguments, bench::run_bench);
  });
}
