#include "tools/cli/jobs/workflow_summary.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/control/owner_search.h"
#include "headrace/limits/console.h"
#include "headrace/workflow.h"
#include "nodes/control/fan_out.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

void count_workflow_job(WorkflowSummary& summary, const JobInfo& job) {
  auto& topics = summary.topics;
  auto row = std::ranges::find(topics, job.topic, &WorkflowSummary::TopicCounts::topic);
  if (row == topics.end()) {
    if (topics.size() <= limits::kWorkflowSummaryTopics)
      topics.push_back({topics.size() < limits::kWorkflowSummaryTopics ? job.topic : ""});
    row = topics.end() - 1;
  }
  ++row->jobs[job.state];
  if (!job.parent || is_terminal(job.state) || waits_for_parts(job)) return;
  if (!summary.oldest || job.added < summary.oldest->added) summary.oldest = job;
}

std::string why_part_is_unfinished(const JobInfo& part, const JobNodeNames& names) {
  if (!part.why.empty()) return part.why;
  if (is_terminal(part.state)) return "it has just finished";
  if (part.state == JobState::kActive) {
    return "it was sent to " + names.worker_of(part) +
           (part.started ? " at " + format_rfc3339(*part.started) : "");
  }
  if (!part.not_before) return "it waits for a worker";
  return "it is due at " + format_rfc3339(*part.not_before) +
         (part.error.empty() ? "" : ", after a failed attempt: " + part.error);
}

std::string why_no_part_was_found(const std::vector<OwnerInfo>& away) {
  std::vector<std::string> names;
  names.reserve(away.size());
  for (const OwnerInfo& owner : away) names.push_back(owner.name);
  if (names.empty()) return {};
  return "no reachable store has an unfinished part; the missing parts or their outcomes may "
         "be at " +
         join_texts(names) + (names.size() == 1 ? ", which is offline" : ", which are offline");
}

std::string workflow_table(const WorkflowSummary& summary) {
  std::set<JobState> states;
  for (const auto& row : summary.topics) {
    for (const auto& [state, count] : row.jobs) states.insert(state);
  }
  std::vector<Column> columns{{"TOPIC", Fit::kShrink}};
  for (const JobState state : states)
    columns.push_back({std::string(to_string(state)), Fit::kKeep, Align::kRight});
  Table rows(std::move(columns));
  for (auto row : summary.topics) {
    std::vector<std::string> cells{row.topic.empty() ? "(other topics)" : cell(row.topic)};
    for (const JobState state : states) cells.push_back(std::to_string(row.jobs[state]));
    rows.add(std::move(cells));
  }
  return rows.text(!stdout_is_terminal());
}

}  // namespace

bool is_workflow_root(const JobInfo& job) { return job.workflow && !job.parent && job.parts; }

std::uint64_t unfinished_parts(const JobParts& parts) {
  return parts.total - std::min(parts.total, parts.succeeded + parts.unsuccessful);
}

bool waits_for_parts(const JobInfo& job) {
  return job.state == JobState::kDelayed && job.parts && unfinished_parts(*job.parts) > 0;
}

Result<WorkflowSummary> summarize_workflow(control::FanOut& nodes, const JobInfo& job,
                                           const JobNodeNames& names) {
  if (!job.workflow) return fail(Code::kInvalid, "job " + job.id.hex() + " is not in a workflow");
  WorkflowSummary summary;
  std::map<NodeId, std::uint64_t> last_numbers;
  bool more = true;
  const auto prepare = [&](JobQuery& query) {
    query.detail = JobQuery::Detail::kBrief;
    query.above = last_numbers[query.owner];
  };
  const auto count = [&](const JobQuery& query, const FoundJobs& found) {
    last_numbers[query.owner] = query.above;
    more |= found.jobs.size() == limits::kFindLimit;
    for (const JobInfo& one : found.jobs) {
      // Anybody can give an unrelated job the workflow's tag.
      if (one.workflow == job.workflow && !one.retried_as) count_workflow_job(summary, one);
    }
    return Result<void>{};
  };
  const JobFilter filter{
      .limit = limits::kFindLimit, .tag = workflow_tag(*job.workflow), .everywhere = true};
  while (std::exchange(more, false)) {
    auto uncovered = control::search_owners(nodes, {filter, prepare, count});
    if (!uncovered) return fail(uncovered.error());
    summary.away = std::move(uncovered->away);
  }
  if (auto& oldest = summary.oldest) {
    // A brief list has neither the error nor the reason for the wait.
    if (auto whole = nodes.line()(call::GetJob{oldest->id})) oldest = std::move(*whole);
    summary.why = why_part_is_unfinished(*oldest, names);
  } else if (waits_for_parts(job)) {
    summary.why = why_no_part_was_found(summary.away);
  }
  return summary;
}

Json state_counts_json(const WorkflowSummary::Counts& counts) {
  Json states = Json::object();
  for (const auto& [state, count] : counts) states[std::string(to_string(state))] = count;
  return states;
}

Json workflow_summary_json(const WorkflowSummary& summary) {
  Json topics = Json::array(), oldest;
  for (const auto& row : summary.topics) {
    topics.push_back({{"topic", row.topic.empty() ? Json() : Json(row.topic)},
                      {"states", state_counts_json(row.jobs)}});
  }
  if (const auto& part = summary.oldest)
    oldest = {{"id", part->id.hex()}, {"topic", part->topic}, {"state", to_string(part->state)}};
  return {{"topics", std::move(topics)},
          {"oldest", std::move(oldest)},
          {"why", summary.why.empty() ? Json() : Json(summary.why)},
          {"away", cli::to_json(to_value(summary.away))}};
}

std::string workflow_summary_text(const WorkflowSummary& summary, const JobInfo& root) {
  std::uint64_t jobs = 0;
  for (const auto& row : summary.topics) {
    for (const auto& [state, count] : row.jobs) jobs += count;
  }
  std::string text = jobs > 1 ? workflow_table(summary) : "";
  if (jobs > 1 && root.parts && jobs <= root.parts->total)
    text += "The table lacks jobs that have left the history or are at an offline node.\n";
  if (summary.why.empty()) return text;
  std::vector<std::vector<std::string>> rows;
  if (const auto& part = summary.oldest) {
    rows.push_back({"oldest part", part->id.hex() + ' ' + cell(part->topic) + ' ' +
                                       std::string(to_string(part->state))});
  }
  rows.push_back({"why", printable(summary.why)});
  return text + (text.empty() ? "" : "\n") + table(rows);
}

}  // namespace headrace::cli
