// `headrace metrics`: the counters and gauges of a node.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

const char* kind_name(const Metric& metric) {
  return metric.kind == MetricKind::kCounter ? "counter" : "gauge";
}

std::string metrics_as_json(const std::vector<Metric>& metrics) {
  Json rows = Json::array();
  for (const Metric& metric : metrics) {
    rows.push_back({{"name", metric.name},
                    {"kind", kind_name(metric)},
                    {"value", metric.value},
                    {"help", metric.help}});
  }
  return line(rows) + '\n';
}

std::string metrics_as_table(const std::vector<Metric>& metrics) {
  std::vector<std::vector<std::string>> rows{{"NAME", "KIND", "VALUE"}};
  for (const Metric& metric : metrics)
    rows.push_back({cell(metric.name), kind_name(metric), std::to_string(metric.value)});
  return table(rows);
}

}  // namespace

int run_metrics(const Arguments& arguments) {
  Options options("metrics", "[NODE] [OPTION...]",
                  "Prints the counters and gauges of the member with the name or ID NODE.\n"
                  "Without NODE, prints those of the node that --node names.\n"
                  "With --json, each metric comes with a sentence that explains it.");
  options.rest("member");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto members = options.all("member");
  if (members.size() > 1) return options.wrong("give at most one NODE");
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto metrics = client->metrics(members.empty() ? "" : members.front());
  if (!metrics) return ended(options, metrics.error());
  std::cout << (options.json() ? metrics_as_json(*metrics) : metrics_as_table(*metrics));
  return kDone;
}

}  // namespace headrace::cli
