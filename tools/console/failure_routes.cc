// The routes that list, retry and remove groups of failed jobs.
#include <algorithm>
#include <chrono>

#include "core/base/utf8.h"
#include "core/control/bulk_change.h"
#include "headrace/limits/console.h"
#include "headrace/limits/fields.h"
#include "nodes/control/fan_out.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/console/failure_groups.h"
#include "tools/console/job_routes.h"

namespace headrace::console {
namespace {

Parameters failure_filter_names() { return {"queue", "worker", "topic", "tag", "since", "search"}; }

// The routes append this suffix to a group's ID, so that a change can tell which filter listed the
// group. With another filter, the group would have other jobs.
std::string failure_filter_suffix(const Request& request) {
  return '-' +
         std::to_string(std::hash<std::string>{}(request.fingerprint(failure_filter_names())));
}

// A group's ID also has this mark for each owner that was offline when the group was listed. A
// change leaves out the jobs of those owners, because the user has not seen them.
std::string offline_owner_mark(const NodeId& owner) {
  constexpr std::size_t kDigits = 8;
  return "-o" + owner.hex().substr(0, kDigits);
}

std::string listed_group_id(const Request& request, const Failures& failures,
                            const FailureGroup& group) {
  auto id = group.id;
  for (const OwnerInfo& owner : failures.away) id += offline_owner_mark(owner.id);
  return id + failure_filter_suffix(request);
}

FailureGroup requested_failure_group(const Failures& failures, const std::string& id) {
  return find_failure_group(failures.jobs, id.substr(0, id.find('-')));
}

Result<Failures> requested_failures(const Request& request) {
  FailureFilter filter{.jobs = requested_job_filter(request).value(),
                       .search = request.text("search")};
  if (const auto age = request.duration("since").value()) {
    filter.since = std::chrono::floor<Micros>(std::chrono::system_clock::now()) - *age;
  }
  return read_failures({request.target(), kLongCallTimeout}, filter, member_names(request));
}

// The most frequent values of one field in the group, with their counts.
Json frequent_values(const FailureGroup& group, std::string JobInfo::*field) {
  std::map<std::string_view, std::uint64_t> counts;
  for (const auto* job : group.jobs) ++counts[job->*field];
  std::vector<std::pair<std::string_view, std::uint64_t>> sorted(counts.begin(), counts.end());
  std::ranges::stable_sort(sorted, std::greater{}, [](const auto& one) { return one.second; });
  sorted.resize(std::min(sorted.size(), limits::kConsoleGroupNames));
  Json values = Json::array();
  for (const auto& [name, count] : sorted) values.push_back({{"name", name}, {"count", count}});
  return values;
}

Json failure_group_json(const Request& request, const Failures& failures,
                        const FailureGroup& group) {
  const JobInfo& latest = *group.jobs.front();
  const auto same = std::ranges::count(group.jobs, latest.error, &JobInfo::error);
  return {{"group", listed_group_id(request, failures, group)},
          {"key", group.key},
          {"count", group.jobs.size()},
          {"error", latest.error},
          {"same_error", same},
          {"first", format_rfc3339(failed_at(*group.jobs.back()))},
          {"last", format_rfc3339(failed_at(latest))},
          {"queues", frequent_values(group, &JobInfo::queue)},
          {"workers", frequent_values(group, &JobInfo::worker)}};
}

Json largest_failure_groups(const Request& request, const Failures& failures, GroupBy by) {
  auto groups = group_failures(failures.jobs, by);
  groups.resize(std::min(groups.size(), limits::kConsoleFailureGroups));
  Json json = Json::array();
  for (const auto& group : groups) json.push_back(failure_group_json(request, failures, group));
  return json;
}

Result<Json> list_failure_groups(const Request& request) {
  const auto failures = requested_failures(request).value();
  return Json{{"count", failures.jobs.size()},
              {"unread", failures.unread},
              {"by_error", largest_failure_groups(request, failures, GroupBy::kError)},
              {"by_worker", largest_failure_groups(request, failures, GroupBy::kWorker)},
              {"away", cli::to_json(to_value(failures.away))}};
}

Result<Json> show_failure_group(const Request& request) {
  const auto id = request.required("group").value();
  const auto failures = requested_failures(request).value();
  const auto group = requested_failure_group(failures, id);
  Json jobs = Json::array();
  for (const auto* job : group.jobs) {
    if (jobs.size() == limits::kConsoleListedJobs) break;
    jobs.push_back(cli::to_json(*job));
  }
  return Json{
      {"group", group.jobs.empty() ? Json(nullptr) : failure_group_json(request, failures, group)},
      {"jobs", std::move(jobs)},
      {"unread", failures.unread},
      {"away", cli::to_json(to_value(failures.away))}};
}

// The group may have gained jobs since the user confirmed the change: new failures, and old
// failures that the console had not read. The times of the group's first and last failure exclude
// those jobs. The count limits the change even if the owner nodes' clocks differ.
Result<Json> change_failure_group(const Request& request, const control::Choose& choose) {
  for (const char* name : {"group", "count", "first", "last"}) request.required(name).value();
  const auto id = request.text("group");
  if (!id.ends_with(failure_filter_suffix(request))) {
    return fail(Code::kInvalid, "the group " + shown(id) +
                                    " was not listed with this filter, so nothing was changed; "
                                    "send the same filter as for GET /api/failures");
  }
  auto left = request.number("count", 0, 1, limits::kConsoleFailures).value();
  const auto first = request.time("first").value();
  const auto last = request.time("last").value();
  const auto failures = requested_failures(request).value();
  auto group = requested_failure_group(failures, id);
  std::ranges::reverse(group.jobs);
  std::map<NodeId, std::vector<std::vector<JobInfo>>> pages_by_owner;
  for (const auto* job : group.jobs) {
    if (failed_at(*job) < first || id.find(offline_owner_mark(job->owner)) != std::string::npos)
      continue;
    if (failed_at(*job) > last || left-- == 0) break;
    auto& pages = pages_by_owner[job->owner];
    if (pages.empty() || pages.back().size() == limits::kChangedJobs) pages.emplace_back();
    pages.back().push_back(*job);
  }
  control::FanOut ask(request.target(), kLongCallTimeout);
  JobTally tally;
  for (const auto& [owner, pages] : pages_by_owner) {
    for (const auto& page : pages) {
      const auto changed = control::change_page(ask, page, choose, tally);
      if (changed) continue;
      if (tally.count == 0) return fail(changed.error());
      return fail(Code::kOutcomeUnknown, "failed after changing " +
                                             cli::count_of_jobs(tally.count) + ": " +
                                             changed.error().message);
    }
  }
  tally.away = failures.away;
  return cli::tally_json(tally, true);
}

template <control::How kHow>
Result<Json> change_failures_by(const Request& request) {
  return change_failure_group(request, [](const JobInfo&) { return std::optional(kHow); });
}

}  // namespace

void add_failure_routes(Routes& routes) {
  Parameters names = failure_filter_names();
  routes.scan("/api/failures", names, list_failure_groups);
  names.emplace_back("group");
  routes.scan("/api/failures/group", names, show_failure_group);
  names.insert(names.end(), {"count", "first", "last"});
  routes.post("/api/failures/retry", names, change_failures_by<control::How::kRetry>);
  routes.post("/api/failures/remove", names, change_failures_by<control::How::kErase>);
}

}  // namespace headrace::console
