// The command `headrace bench leaves`.
#include <array>
#include <cstdint>

#include "tools/bench/cluster/leaves.h"
#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"

namespace headrace::bench {
namespace {

struct LeavesNumber {
  const char* name;
  std::uint64_t LeavesOptions::*field;
  const char* help;
};

constexpr std::array<LeavesNumber, 6> kLeavesNumbers{{
    {"leaves", &LeavesOptions::leaves, "Leaves in the parts idle, failover, restart and nat."},
    {"few", &LeavesOptions::few, "A second number of leaves for the part idle."},
    {"per-process", &LeavesOptions::per_process, "Leaves that share one process."},
    {"count", &LeavesOptions::count, "Jobs in each round of the part rate."},
    {"rounds", &LeavesOptions::rounds, "Rounds of the part rate. The results are medians."},
    {"processes", &LeavesOptions::processes, "Worker processes in the part ready."},
}};

constexpr const char* kHowToReadLeaves =
    "A figure that ends in _few is for the smaller number of leaves. A figure that ends in "
    "_members is for workers that are members, and a ratio divides the leaves' figure by it. "
    "failover, restart and nat are the times from the fault until every leaf has started a new "
    "job. All processes share "
    "this machine's processors and one disk.";

}  // namespace

int run_leaves_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench leaves", "[OPTION...]",
      "Measure workers that are leaves, over real connections on loopback. The command fails if a "
      "leaf does not run its job. These are the parts:\n\n"
      "  idle      the cost of idle leaves, at their store and at one leaf\n"
      "  failover  the time until secure leaves work after a primary is killed\n"
      "  restart   the time until secure leaves work after their store restarts\n"
      "  nat       the time until secure leaves work after a NAT forgets them\n"
      "  rate      jobs per second through leaves, and through members over TCP\n"
      "  ready     the start of `headrace worker`, with and without --leaf");
  LeavesOptions given;
  options.add()("only", cli::texts_value("PART"), "Measure only this part. May be repeated.");
  for (const auto& [name, field, help] : kLeavesNumbers)
    add_number(options, name, static_cast<Number>(given.*field), help);
  add_seconds(options, "seconds", "20", "Length of each measurement of the part idle.");
  options.add()("python", cli::text_value("PROGRAM"),
                "The interpreter for the part ready. Default: python3.");
  add_secure(options, "Use secure links in the parts idle and rate too.");
  add_directory(options);
  options.example("headrace bench leaves --only idle --leaves 200");
  if (const auto code = options.parse(arguments)) return *code;

  Reader reader(options);
  for (const auto& number : kLeavesNumbers) reader.number(number.name, given.*number.field);
  reader.seconds("seconds", given.idle_time);
  if (const auto parts = options.all("only"); !parts.empty())
    given.parts = {parts.begin(), parts.end()};
  if (options.has("python")) given.interpreter = options.text("python");
  given.secure = options.has("secure");
  given.directory = options.text("dir");
  return finish(options, reader, checked(given), measure_leaves, kHowToReadLeaves);
}

}  // namespace headrace::bench
