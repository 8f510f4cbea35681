// `headrace metrics`: the counters and gauges of a node.
#include <iostream>

#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/control/member_survey.h"
#include "nodes/daemon/http/scrape.h"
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

// An empty `name` means the node that the client is connected to.
Result<std::string> metrics_for_prometheus(Client& client, const std::string& name) {
  constexpr Millis kTimeout{5000};
  const auto& node = client::connection_of(client);
  const std::string wanted = name.empty() ? node->greeting().id.hex() : name;
  const auto members = control::members_including(
      {node, kTimeout}, [&](const Member& one) { return find_member({one}, wanted).has_value(); });
  if (!members) return fail(members.error());
  const auto member = find_member(*members, wanted);
  if (!member) return fail(member.error());
  return daemon::read_scrape(node, *member, kTimeout).map(daemon::prometheus_text);
}

}  // namespace

int run_metrics(const Arguments& arguments) {
  Options options("metrics", "[NODE] [OPTION...]",
                  "Print the counters and gauges of the member with the name or ID NODE. Without "
                  "NODE, print those of the node that the command connects to. With --json, each "
                  "metric comes with a sentence that explains it.");
  options.rest("member");
  options.group("Format")("prometheus",
                          "Print the text that a daemon with --http serves at /metrics. It also "
                          "has the series and histograms of each queue.");
  options.reaches_node();
  options.example("headrace metrics birch --prometheus");
  if (const auto code = options.parse(arguments)) return *code;
  const auto members = options.all("member");
  if (members.size() > 1) return options.wrong("give at most one NODE");
  if (options.has("prometheus") && options.json())
    return options.wrong("give either --prometheus or --json");
  const std::string member = members.empty() ? "" : members.front();
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto text =
      options.has("prometheus")
          ? metrics_for_prometheus(*client, member)
          : client->metrics(member).map(options.json() ? metrics_as_json : metrics_as_table);
  if (!text) return ended(options, text.error());
  std::cout << *text;
  return kDone;
}

}  // namespace headrace::cli
