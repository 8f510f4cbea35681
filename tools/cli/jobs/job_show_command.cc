// `headrace job show`: everything about one job.
#include <iostream>

#include "core/base/utf8.h"
#include "core/call/job/job_options.h"
#include "nodes/daemon/trace_context.h"
#include "tools/cli/commands.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/jobs/job_timeline.h"
#include "tools/cli/jobs/workflow_summary.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/safe_output.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string block(const JobInfo& job, const JobNodeNames& names) {
  std::vector<std::vector<std::string>> rows;
  const auto row = [&rows](const char* name, std::string value) {
    rows.push_back({name, std::move(value)});
  };
  const auto time = [&row](const char* name, const std::optional<WallTime>& at) {
    if (at) row(name, format_rfc3339(*at));
  };
  const auto text = [&row](const char* name, const std::string& value) {
    if (!value.empty()) row(name, printable(value));
  };
  row("id", job.id.hex());
  row("topic", job.topic);
  row("queue", cell(job.queue));
  row("state", std::string(to_string(job.state)));
  text(job.kill_at ? "stopping" : "waits", job.why);
  if (job.stopping && !job.kill_at) row("stopping", "it ends when its handler does");
  if (job.probation) row("probation", "it runs alone; crashes so far: " + std::to_string(job.crashes));
  text("title", job.title);
  for (const auto& option : job_options()) {
    if (option.name == "title") continue;  // It comes first.
    const auto value = reported_value(option, job);
    const auto* list = value.get_if<Value::Array>();
    for (const auto& item : list != nullptr ? *list : Value::Array(value.is_nil() ? 0 : 1, value)) {
      text(option.flag().c_str(), item.as<std::string>().value_or(line(to_json(item))));
    }
  }
  for (const auto& [name, value] : job.headers)
    text("header", std::string(name).append("=").append(value));
  text("trace ID", daemon::trace_id(job.headers));
  if (job.params && !job.params->empty()) row("params", line(to_json(*job.params)));
  if (job.payload_bytes > 0) row("payload", std::to_string(job.payload_bytes) + " bytes");
  row("level", std::string(to_string(job.level)));
  row("priority", std::to_string(job.priority));
  row("attempt",
      std::to_string(runs_of(job)) + " of " +
          (job.max_attempts == kUnlimited ? "unlimited" : std::to_string(job.max_attempts)));
  row("deliveries", std::to_string(job.deliveries));
  row("owner", cell(names.of(job.owner)));
  text("consumer", names.worker_of(job));
  row("added", format_rfc3339(job.added));
  if (job.added_by) row("by", (job.by_client ? "a client of " : "") + cell(names.of(*job.added_by)));
  text("credential", job.credential);
  text("tenant", job.tenant);
  if (job.workflow) row("workflow", job.workflow->hex());
  if (job.parent) row("parent", job.parent->hex());
  if (const auto& parts = job.parts) {
    row("parts", std::to_string(parts->total) + ": " + std::to_string(parts->succeeded) + " succeeded, " +
                     std::to_string(parts->unsuccessful) + " did not succeed, " +
                     std::to_string(unfinished_parts(*parts)) + " unfinished" +
                     (is_terminal(job.state) && unfinished_parts(*parts) > 0 ? " when this job ended" : ""));
  }
  if (job.retry_of) row("retry of", job.retry_of->hex());
  if (job.retried_as) row("retried as", job.retried_as->hex());
  time("expires", job.expires);
  time("deadline", job.deadline);
  time("not before", job.not_before);
  time("started", job.started);
  time("finished", job.finished);
  if (const auto& at = job.progress; at && !waits_for_parts(job)) {
    row("progress", std::to_string(at->done) + (at->total > 0 ? " of " + std::to_string(at->total) : ""));
    time("eta", at->eta);
  }
  if (!job.kept.empty()) row("kept", line(to_json(job.kept)));
  if (job.result) row("result", line(to_json(*job.result)));
  if (!job.error.empty()) row("error", printable(job.error));
  // The timeline repeats these errors, but scripts may look for the rows.
  if (!stdout_is_terminal() || job.delivery_log.empty() || job.delivery_log_dropped > 0) {
    for (const auto& error : job.errors) row("attempt failed", printable(error));
  }
  if (job.log_dropped > 0) row("log", "(" + std::to_string(job.log_dropped) + " earlier lines)");
  for (const auto& said : job.log) text("log", said);
  return table(rows);
}

// Empty unless the job is the root of a workflow. The job itself is shown even if the search fails.
std::optional<WorkflowSummary> summary_for(const Client& client, const JobInfo& job,
                                           const JobNodeNames& names) {
  if (!is_workflow_root(job)) return {};
  auto nodes = job_fan_out(client);
  auto summary = summarize_workflow(nodes, job, names);
  if (summary) return std::move(*summary);
  print_warning("cannot list the jobs of the workflow: " + summary.error().message);
  return {};
}

int show_workflow_counts(const Options& options, const Client& client, const JobId& id) {
  const auto counts = client.jobs().workflow_counts(id);
  if (!counts) return ended(options, counts.error());
  if (options.json()) {
    std::cout << line({{"states", state_counts_json(counts->by_state)},
                       {"away", cli::to_json(to_value(counts->away))}})
              << '\n';
    return kDone;
  }
  std::vector<std::vector<std::string>> rows;
  for (const auto& [state, count] : counts->by_state) {
    if (count > 0) rows.push_back({std::string(to_string(state)), std::to_string(count)});
  }
  std::cout << table(rows);
  tell_away(counts->away);
  return kDone;
}

}  // namespace

int run_job_show(const Arguments& arguments) {
  Options options("job show", "ID [OPTION...]",
                  "Show everything about one job, on whichever node it is, with a timeline of its "
                  "deliveries. For the root of a workflow, also count the workflow's jobs by topic and "
                  "state, and say why its oldest unfinished part waits. The first or last four or more "
                  "digits of the ID are enough, if no other job shares them.");
  options.positional("id");
  options.add()("payload", "Print only the job's payload. A terminal gets escapes in place of control characters.");
  options.add()("counts", "Print only the number of jobs in each state, for the job's whole workflow.");
  options.add()("latest", "If the job was retried, show its latest copy.");
  options.example("headrace job show 3fa1c07e");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  if (const auto good = check_id_part(options.text("id")); !good) return options.wrong(good.error().message);
  if (options.has("counts") && options.has("payload")) return options.wrong("give either --counts or --payload");
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto id = resolve_copy(*client, options.text("id"), options.has("latest"));
  if (!id) return ended(options, id.error());
  if (options.has("counts")) return show_workflow_counts(options, *client, *id);
  if (options.has("payload")) {
    const auto payload = client->jobs().payload(*id);
    if (!payload) return ended(options, payload.error());
    print_data(options.json() ? line({{"id", id->hex()}, {"payload", base64(*payload)}}) + '\n' : *payload);
    return kDone;
  }
  const auto job = client->get(*id);
  if (!job) return ended(options, job.error());
  const JobNodeNames names(options.json() && !is_workflow_root(*job)
                               ? std::vector<Member>()
                               : client->members().value_or(std::vector<Member>()));
  const auto summary = summary_for(*client, *job, names);
  if (options.json()) {
    auto json = to_json(*job);
    if (summary) json["workflow_summary"] = workflow_summary_json(*summary);
    std::cout << line(json) << '\n';
  } else {
    std::cout << block(*job, names);
    if (const auto text = summary ? workflow_summary_text(*summary, *job) : ""; !text.empty())
      std::cout << '\n' << text;
    if (const auto timeline = job_timeline(*job, names); !timeline.empty()) std::cout << '\n' << timeline;
    if (!job->traceback.empty()) std::cout << '\n' << paragraph(job->traceback);
    if (summary) tell_away(summary->away);
  }
  return kDone;
}

}  // namespace headrace::cli
