#include "tools/cli/jobs/queue_report.h"

#include <set>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/help_page.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string timing_cell(const Timing& of) {
  if (of.count == 0) return "-";
  return format_duration(of.mean()) + '/' + format_duration(of.percentile(50)) + '/' +
         format_duration(of.percentile(99));
}

std::string figures_table(const char* what, const std::vector<QueuePart>& parts, bool wide) {
  Table rows({{what, Fit::kShrink},
              {"QUEUED"},
              {"DELAYED", Fit::kDrop},
              {"ACTIVE"},
              {"OLDEST", Fit::kDrop},
              {"SUCCEEDED"},
              {"RETRIED", Fit::kDrop},
              {"FAILED"},
              {"STOPPED", Fit::kDrop},
              {"WAIT(MEAN/P50/P99)", Fit::kWide},
              {"RUN", Fit::kWide}});
  for (const auto& [name, of] : parts) {
    rows.add({cell(name), std::to_string(of.queued), std::to_string(of.delayed),
              std::to_string(of.active), of.oldest ? format_duration(*of.oldest) : "-",
              std::to_string(of.succeeded), std::to_string(of.failed),
              std::to_string(of.failed_jobs), std::to_string(of.stopped), timing_cell(of.wait),
              timing_cell(of.run)});
  }
  return rows.text(wide);
}

std::string consumers_table(const std::vector<QueueConsumer>& consumers, bool wide) {
  Table rows({{"CONSUMER", Fit::kShrink},
              {"TOPICS", Fit::kShrink},
              {"SLOTS"},
              {"RUNNING"},
              {"SUCCEEDED"},
              {"FAILED"},
              {"HELD", Fit::kDrop},
              {"PREFETCH", Fit::kDrop},
              {"RUN", Fit::kWide}});
  for (const auto& one : consumers) {
    const auto told = [&](unsigned number) { return one.hwm == 0 ? "?" : std::to_string(number); };
    rows.add({cell(one.name), cell(one.topics), std::to_string(one.slots), told(one.running),
              std::to_string(one.succeeded), std::to_string(one.failed), told(one.held),
              told(one.hwm), timing_cell(one.run)});
  }
  return rows.text(wide);
}

std::string consumer_remarks(const std::vector<QueueConsumer>& consumers, bool wide) {
  std::string text;
  std::set<std::string> said;  // The consumers of one process have the same name.
  for (const auto& one : consumers) {
    const auto say = [&](const std::string& remark) {
      const auto whole = printable(one.name + ": " + remark);
      if (!said.insert(whole).second) return;
      text += wide ? whole + '\n' : wrapped("", whole, 2, terminal_width());
    };
    if (!one.why.empty()) say("gets no jobs, because " + one.why);
    if (one.paused_until) say("is paused until " + format_time(*one.paused_until));
    if (one.failures_in_a_row == 0) continue;
    const auto attempts = one.failures_in_a_row == 1
                              ? "attempt"
                              : std::to_string(one.failures_in_a_row) + " attempts";
    say("its last " + attempts + " failed: " + shortened(one.last_error, 200));
  }
  return text.empty() ? text : '\n' + text;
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
  if (queue.figures.unhandled > 0) {
    say(count_of_jobs(queue.figures.unhandled) + " failed, and nobody has retried or removed " +
        (queue.figures.unhandled == 1 ? "it" : "them"));
    text += "  headrace job list --failed --everywhere --queue " +
            printable(shell_word(queue.name)) + '\n';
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

std::string list_text(const QueueReport& report, bool wide) {
  std::vector<QueuePart> parts;
  std::string below;
  for (const auto& queue : report.queues) {
    parts.push_back({queue.name, queue.figures});
    below += remarks(queue);
  }
  if (parts.size() > 1) parts.push_back({"(all)", report.figures});
  for (const auto& node : report.suspended_nodes) below += "node " + cell(node) + " is suspended\n";
  return figures_table("QUEUE", parts, wide) + (below.empty() ? "" : '\n' + below);
}

std::string show_text(const QueueInfo& queue, bool wide) {
  auto options = queue.options;
  auto text = "queue " + cell(queue.name) + options_text(options.set("type", queue.type)) + '\n' +
              remarks(queue);
  auto owners = queue.owners;
  if (owners.size() > 1) owners.push_back({"(all)", queue.figures});
  text += '\n' + figures_table("OWNER", owners, wide);
  if (!queue.topics.empty()) text += '\n' + figures_table("TOPIC", queue.topics, wide);
  return text + '\n' +
         (queue.consumers.empty() ? "no consumers\n" : consumers_table(queue.consumers, wide)) +
         consumer_remarks(queue.consumers, wide);
}

}  // namespace headrace::cli
