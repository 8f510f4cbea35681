// The command `headrace bench neighbours`.
#include <iostream>

#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/neighbours/neighbours.h"
#include "tools/cli/table.h"

namespace headrace::bench {
namespace {

void print_neighbours(const nlohmann::json& report) {
  std::vector<std::vector<std::string>> lines{
      {"STORE", "ROW", "ADDS", "FAILED", "P50", "P99", "MAX", "START", "WORK"}};
  for (const auto& row : report.at("rows")) {
    auto& line = lines.emplace_back();
    for (const char* key : {"store", "name"}) line.push_back(row.at(key).get<std::string>());
    for (const char* key : {"adds", "failed_adds", "add_p50_ms", "add_p99_ms", "add_max_ms",
                            "start_p99_ms", "work_per_s"})
      line.push_back(row.contains(key) ? number_text(row.at(key).get<double>()) : "-");
    const auto unit = row.at("work_unit").get<std::string>();
    line.back() = unit.empty() ? "-" : line.back() + ' ' + unit + "/s";
  }
  std::cout << cli::table(lines) << '\n'
            << cli::wrapped("",
                            "Rounds: " + report.at("rounds").dump() +
                                ". P50, P99 and MAX are the milliseconds of a small add. START is "
                                "the 99th percentile of the milliseconds from the call until the "
                                "job starts. WORK is the rate of the heavy work. FAILED counts the "
                                "failed adds of all rounds, and the other figures are medians.",
                            0);
}

}  // namespace

int run_neighbours_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench neighbours", "[OPTION...]",
      "Measure how long a client's small add takes, and how soon its job starts, while another "
      "client does heavy work in the same store. Redis Streams is measured too in the rows with a "
      "star, if redis-server is installed. These are the rows:\n\n"
      "  quiet *           no heavy work, which is always measured\n"
      "  flood_of_adds *   add 500,000 jobs in batches of 10,000\n"
      "  large_payloads *  add 30 jobs of 15 MB\n"
      "  add_workflow      add a workflow of 100,000 parts\n"
      "  count_by_tag      count the jobs with an unused tag, 2,000 times\n"
      "  stop_by_tag       stop 100,000 jobs by their tag\n"
      "  backup *          make a backup\n"
      "  purge *           purge the queue, or trim the stream\n"
      "  flood_of_events   publish 1,000,000 events to a client of the store\n"
      "  large_results     run 30 jobs that each return 15 MB, and read the results");
  NeighboursOptions given;
  options.add()("only", cli::texts_value("ROW"), "Measure only this row. May be repeated.");
  options.add()("store", cli::texts_value("STORE"),
                "Measure only this store: owner, replicas or redis. May be repeated.");
  add_number(options, "rounds", given.rounds, "Rounds, in which the stores take turns.");
  add_number(options, "shrink", 1, "Make the heavy work N times smaller, for a quick trial.");
  add_directory(options);
  options.example("headrace bench neighbours --store owner --only large_payloads");
  if (const auto code = options.parse(arguments)) return *code;

  Reader reader(options);
  given.rows = options.all("only");
  given.stores = options.all("store");
  reader.number("rounds", given.rounds);
  reader.number("shrink", given.shrink);
  given.directory = options.text("dir");
  if (!reader.wrong().empty()) return options.wrong(reader.wrong());
  const auto good = checked(given);
  if (!good) return options.wrong(good.error().message);
  const auto report = measure_neighbours(*good, progress_for(options));
  return print_comparison(options, report, print_neighbours);
}

}  // namespace headrace::bench
