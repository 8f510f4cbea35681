#include "tools/cli/jobs/job_report.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// An ID that an owner node has made consists of the store's ID, an epoch and a counter. The last 10
// digits reach into the epoch, and the last 20 into the store's ID.
std::string short_job_id(const JobId& id, bool several_owners) {
  const auto hex = id.hex();
  if (id.low() >> 56U != 0) return hex.substr(hex.size() - 8);
  return hex.substr(hex.size() - (several_owners ? 20 : 10));
}

// The job's title, or else its parameters. The parameters that differ from `other` come first.
std::string job_details(const JobInfo& job, const JobInfo& other) {
  constexpr std::size_t kDetailsWidth = 100;
  if (!job.title.empty() || !job.params) return cell(job.title);
  std::map<std::string, Value> others;
  for (const auto& [name, value] : other.params.value_or(ParamSet())) others[name] = value;
  std::string differing, same;
  for (const auto& [name, value] : *job.params) {
    (others[name] == value ? same : differing) +=
        name + '=' + value.as<std::string>().value_or(line(to_json(value))) + ' ';
  }
  auto text = differing + same;
  if (!text.empty()) text.pop_back();
  return shortened(cell(text), kDetailsWidth);
}

// The errors of shell workers all begin alike, which would fill a narrow column.
std::string short_job_error(const std::string& error) {
  constexpr std::string_view kReturned = "the command returned ";
  return error.starts_with(kReturned) ? "exit " + error.substr(kReturned.size()) : error;
}

// The time from the job's last dispatch to its end, or until now. A job that was stopped or has
// expired may have waited after its last attempt, so the length of that attempt is not known.
std::string run_time_cell(const JobInfo& job, WallTime now) {
  const bool ended_by_run = job.state == JobState::kSucceeded || job.state == JobState::kGivenUp ||
                            job.state == JobState::kError;
  if (!job.started || (!ended_by_run && job.state != JobState::kActive)) return "-";
  const auto time = job.finished.value_or(now) - *job.started;
  return time < std::chrono::seconds{10} ? format_duration(time) : format_age(time);
}

// The cells of the columns PARTS, WORKFLOW and PARENT.
std::vector<std::string> workflow_cells(const JobInfo& job, bool wide, bool several_owners) {
  const auto id_cell = [&](const std::optional<JobId>& id) {
    if (!id) return std::string("-");
    return wide ? id->hex() : short_job_id(*id, several_owners);
  };
  std::string finished = "-";
  if (const auto& parts = job.parts) {
    finished =
        std::to_string(parts->succeeded + parts->unsuccessful) + '/' + std::to_string(parts->total);
  }
  return {finished, id_cell(job.workflow), id_cell(job.parent)};
}

}  // namespace

JobNodeNames::JobNodeNames(const std::vector<Member>& members) {
  for (const auto& member : members) names_[member.id] = display_name(member);
}

std::string JobNodeNames::of(const NodeId& node) const {
  const auto known = names_.find(node);
  return known == names_.end() ? node.hex() : known->second;
}

std::string JobNodeNames::worker_of(const JobInfo& job) const {
  if (!job.worker.empty() || !job.consumer) return job.worker;
  for (const JobDelivery& delivery : job.delivery_log) {
    if (delivery.node == *job.consumer && !delivery.worker.empty()) return delivery.worker;
  }
  return of(*job.consumer);
}

std::string count_of_jobs(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " job" : " jobs");
}

unsigned runs_of(const JobInfo& job) {
  const bool stopped = job.state == JobState::kStopped || job.state == JobState::kDropped;
  const bool uncounted =
      job.state == JobState::kSucceeded || (stopped && job.deliveries > job.attempt);
  return job.attempt + (uncounted ? 1 : 0);
}

std::string job_table(const std::vector<JobInfo>& jobs, const JobNodeNames& names, bool wide,
                      bool several_owners) {
  const auto now = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  const bool errors = std::ranges::any_of(jobs, [](const auto& job) { return !job.error.empty(); });
  // In a list of failed jobs, the worker and the error matter more than the age and the topic.
  const bool failures = errors && std::ranges::all_of(jobs, is_failure, &JobInfo::state);
  const bool active = std::ranges::count(jobs, JobState::kActive, &JobInfo::state) > 0;
  const Fit run_time_fit = failures ? Fit::kWide : Fit::kDrop;
  std::vector<Column> columns({{"ID"},
                               {"STATE"},
                               {"PRIORITY", Fit::kWide},
                               {"ATTEMPT", Fit::kDrop},
                               {wide ? "ADDED" : "AGE", failures ? Fit::kDrop : Fit::kKeep},
                               {"TOPIC", failures ? Fit::kDrop : Fit::kShrink},
                               {"WORKER", failures ? Fit::kShrink : Fit::kDrop},
                               {"QUEUE", Fit::kDrop},
                               {"RUNTIME", active ? Fit::kKeep : run_time_fit},
                               {"DETAILS", Fit::kShrink},
                               {"ERROR", errors ? Fit::kShrink : Fit::kWide}});
  // The columns for workflows stand before DETAILS and ERROR, whose cells contain spaces.
  const bool workflows =
      std::ranges::any_of(jobs, [](const auto& job) { return job.workflow.has_value(); });
  if (workflows) {
    columns.insert(columns.end() - 2, {{"PARTS", failures ? Fit::kDrop : Fit::kKeep},
                                       {"WORKFLOW", Fit::kDrop},
                                       {"PARENT", Fit::kDrop}});
  }
  Table rows(std::move(columns));
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    const JobInfo& job = jobs[i];
    const auto worker = names.worker_of(job);
    const auto details = job_details(job, jobs[(i + 1) % jobs.size()]);
    std::vector<std::string> cells(
        {wide ? job.id.hex() : short_job_id(job.id, several_owners),
         std::string(to_string(job.state)), std::to_string(job.priority),
         std::to_string(runs_of(job)),
         wide ? format_rfc3339(job.added) : format_age(std::max(now - job.added, Micros{0})),
         cell(job.topic), worker.empty() ? "-" : cell(worker), cell(job.queue),
         run_time_cell(job, now), details.empty() ? "-" : details,
         cell(wide ? job.error : short_job_error(job.error))});
    if (workflows) {
      const auto more = workflow_cells(job, wide, several_owners);
      cells.insert(cells.end() - 2, more.begin(), more.end());
    }
    rows.add(std::move(cells));
  }
  return rows.text(wide);
}

}  // namespace headrace::cli
