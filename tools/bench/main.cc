// The program `headrace-bench`, which takes the arguments of `headrace bench`.
#include "tools/bench/command/bench_command.h"
#include "tools/cli/commands.h"

int main(int argc, char** argv) {
  using namespace headrace;
  return cli::run_main({argv + 1, argv + argc}, [](const cli::Arguments& arguments) {
    return cli::serve_launcher(arguments, bench::run_bench);
  });
}
