// `headrace bench`: executes the program `headrace-bench`, which is in the folder of `headrace`.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <nlohmann/json.hpp>

#include "nodes/daemon/actions/child_process.h"
#include "tools/cli/commands.h"
#include "transport/system/programs.h"

namespace headrace::cli {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(HelpOption, name, letter, value, text)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(HelpCommand, name, summary, aliases)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(HelpGroup, title, options, commands)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(HelpPage, command, synopsis, description, groups, notes,
                                   examples, summary)

namespace {

constexpr const char* kPrintPages = "--help-pages";
constexpr const char* kBenchIsMissing =
    "the benchmarks need the program headrace-bench in the folder of headrace; install both "
    "programs, or run tools/setup in a checkout, because quick and sanitized builds lack it";

int collect_bench_pages(const std::string& program) {
  daemon::ChildProcess child{.arguments = {program, kPrintPages},
                             .environment = {},
                             .input = {},
                             .output_kept = SIZE_MAX,
                             .errors = [](BytesView text) { std::cerr << text; }};
  for (char** entry = environ; *entry != nullptr; ++entry) child.environment.emplace_back(*entry);
  static_cast<void>(std::signal(SIGCHLD, SIG_DFL));
  const auto output = daemon::run(child, {}).value_or(daemon::ChildEnd{}).output;
  try {
    for (const auto& page : nlohmann::json::parse(output)) show_help(page.get<HelpPage>());
  } catch (const nlohmann::json::exception&) {
    print_warning("the benchmarks are left out, because " + program + " has not printed its help");
  }
  return kDone;
}

}  // namespace

int launch_bench(const Arguments& arguments) {
  const std::string program = transport::own_program().replace_filename("headrace-bench");
  ::setenv("HEADRACE_BENCH_LAUNCHER", transport::own_program().c_str(), 1);
  if (::access(program.c_str(), F_OK) == 0) {
    return is_collecting_help() ? collect_bench_pages(program) : execute({program}, arguments);
  }
  if (std::ranges::count(arguments, "--help") + std::ranges::count(arguments, "-h") == 0) {
    return failure({Code::kNotFound, kBenchIsMissing});
  }
  show_help({.command = "bench",
             .synopsis = "[ARGUMENT...]",
             .description = std::string("Not installed: ") + kBenchIsMissing + ".",
             .examples = {"headrace bench jobs"}});
  return kDone;
}

int serve_launcher(const Arguments& arguments, const Program& benchmarks) {
  if (arguments != Arguments{kPrintPages}) return benchmarks(arguments);
  std::cout << nlohmann::json(all_help_pages(benchmarks))
                   .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return kDone;
}

}  // namespace headrace::cli
