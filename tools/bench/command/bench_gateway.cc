// The command `headrace bench gateway`.
#include <iostream>

#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/gateway/gateway_rounds.h"
#include "tools/cli/table.h"

namespace headrace::bench {
namespace {

std::string gateway_table(const nlohmann::json& report) {
  std::vector<std::vector<std::string>> lines{
      {"ROW", "UNIT", "JOBS", "GATEWAY", "NATIVE", "RATIO"}};
  for (const auto& row : report.at("rows")) {
    auto& line = lines.emplace_back();
    for (const char* key : {"name", "unit"}) line.push_back(row.at(key).get<std::string>());
    for (const char* key : {"jobs", "gateway", "native", "ratio"})
      line.push_back(number_text(row.at(key).get<double>()));
  }
  return cli::table(lines) + "\nRounds: " + report.at("rounds").dump() +
         ". The figures are medians, and RATIO is GATEWAY / NATIVE.";
}

}  // namespace

int run_gateway_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench gateway", "[OPTION...]",
      "Measure a producer and a worker behind one HTTP gateway, in turns with a native client and "
      "worker. These are the rows:\n\n"
      "  single_adds   add one job at a time on each of 32 connections\n"
      "  batched_adds  add jobs in transactions of 1,000\n"
      "  empty_jobs    run empty jobs at one worker with 64 slots\n"
      "  start         the time from an add to the job's start at an idle worker");
  GatewayOptions given;
  options.add()("only", cli::texts_value("ROW"), "Measure only this row. May be repeated.");
  add_number(options, "rounds", given.rounds, "Rounds of both measurements.");
  add_number(options, "shrink", given.shrink, "Use N times fewer jobs, for a quick trial.");
  options.add()("confirm",
                "Start each job over HTTP only when its first report is answered, as a worker must "
                "if runs may not overlap.");
  add_directory(options);
  options.example("headrace bench gateway --only empty_jobs --rounds 3");
  if (const auto code = options.parse(arguments)) return *code;

  Reader reader(options);
  given.rows = options.all("only");
  reader.number("rounds", given.rounds);
  reader.number("shrink", given.shrink);
  given.confirm = options.has("confirm");
  given.directory = options.text("dir");
  if (!reader.wrong().empty()) return options.wrong(reader.wrong());
  const auto good = checked(given);
  if (!good) return options.wrong(good.error().message);
  const auto report = measure_gateway(*good, progress_for(options));
  if (!report) return cli::failure(report.error());
  std::cout << (options.json() ? report->dump() : gateway_table(*report)) << '\n';
  return cli::kDone;
}

}  // namespace headrace::bench
