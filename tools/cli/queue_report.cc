#include "tools/cli/queue_report.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

using Cells = std::vector<std::string>;

std::string timing_cell(const Timing& of) {
  if (of.count == 0) return "-";
  return format_duration(of.mean()) + '/' + format_duration(of.percentile(50)) + '/' +
         format_duration(of.percentile(99));
}

std::string figures_table(const char* what, const std::vector<QueuePart>& parts) {
  std::vector<Cells> rows{{what, "QUEUED", "DELAYED", "ACTIVE", "OLDEST", "SUCCEEDED", "FAILED",
                           "CANCELLED", "WAIT(MEAN/P50/P99)", "RUN"}};
  for (const auto& [name, of] : parts) {
    rows.push_back({cell(name), std::to_string(of.queued), std::to_string(of.delayed),
                    std::to_string(of.active), of.oldest ? format_duration(*of.oldest) : "-",
                    std::to_string(of.succeeded), std::to_string(of.failed),
                    std::to_string(of.cancelled), timing_cell(of.wait), timing_cell(of.run)});
  }
  return table(rows);
}

std::string consumers_table(const std::vector<QueueConsumer>& consumers) {
  std::vector<Cells> rows{
      {"CONSUMER", "TOPICS", "SLOTS", "HWM", "LWM", "HELD", "RUNNING", "RUNS", "RUN"}};
  for (const auto& one : consumers) {
    const auto told = [&](unsigned number) { return one.hwm == 0 ? "?" : std::to_string(number); };
    rows.push_back({cell(one.name) + (one.barred ? " (barred)" : ""), cell(one.topics),
                    std::to_string(one.slots), told(one.hwm), told(one.lwm), told(one.held),
                    told(one.running), std::to_string(one.run.count), timing_cell(one.run)});
  }
  return table(rows);
}

std::string remarks(const QueueInfo& queue) {
  std::string text;
  const auto say = [&](const std::string& remark) {
    text += printable(queue.name + ": " + remark) + '\n';
  };
  const auto is = [&](const char* option) {
    return queue.options.get<bool>(option).value_or(false);
  };
  if (!queue.why.empty() || is("suspended")) say(queue.why.empty() ? "it is suspended" : queue.why);
  if (!queue.home.empty()) say("its home is node " + queue.home);
  if (is("draining")) say("it is draining, and takes no jobs");
  if (const auto& age = queue.figures.oldest_unconsumed) {
    say("nobody consumes " + std::to_string(queue.figures.unconsumed) +
        " of its jobs; the oldest has waited " + format_duration(*age));
  }
  return text;
}

}  // namespace

std::string options_text(const ParamSet& options) {
  std::string text;
  for (const auto& [name, value] : options) {
    text +=
        ' ' + printable(name + '=' + value.as<std::string>().value_or(line(cli::to_json(value))));
  }
  return text;
}

std::string list_text(const QueueReport& report) {
  std::vector<QueuePart> parts;
  std::string below;
  for (const auto& queue : report.queues) {
    parts.push_back({queue.name, queue.figures});
    below += remarks(queue);
  }
  if (parts.size() > 1) parts.push_back({"(all)", report.figures});
  for (const auto& node : report.suspended_nodes) below += "node " + cell(node) + " is suspended\n";
  return figures_table("QUEUE", parts) + (below.empty() ? "" : '\n' + below);
}

std::string show_text(const QueueInfo& queue) {
  auto options = queue.options;
  auto text = "queue " + cell(queue.name) + options_text(options.set("type", queue.type)) + '\n' +
              remarks(queue);
  auto owners = queue.owners;
  if (owners.size() > 1) owners.push_back({"(all)", queue.figures});
  text += '\n' + figures_table("OWNER", owners);
  if (!queue.topics.empty()) text += '\n' + figures_table("TOPIC", queue.topics);
  return text + '\n' +
         (queue.consumers.empty() ? "no consumers\n" : consumers_table(queue.consumers));
}

}  // namespace headrace::cli
