#include "tools/console/failure_groups.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <map>

#include "core/value/value_codec.h"
#include "headrace/limits/console.h"
#include "tools/console/error_pattern.h"

namespace headrace::console {
namespace {

bool contains_ignoring_case(std::string_view text, std::string_view part) {
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  return part.empty() || !std::ranges::search(text, part, {}, lower, lower).empty();
}

void keep_summary_only(JobInfo& job) {
  job.log_dropped += job.log.size();
  job.log = std::vector<std::string>();
  job.errors = std::vector<std::string>();
  if (job.params && encode(*job.params).value_or(Bytes()).size() > limits::kConsoleFailureParams) {
    job.params.reset();
  }
}

}  // namespace

Result<Failures> read_failures(control::FanOut nodes, const FailureFilter& filter,
                               const cli::JobNodeNames& names) {
  constexpr std::size_t kPageJobs = 500;
  JobFilter query = filter.jobs;
  query.failed = query.everywhere = query.newest = true;
  query.limit = kPageJobs;
  Failures failures;
  std::uint64_t read = 0;
  do {
    auto page = control::search_jobs(nodes, query);
    if (!page) return fail(page.error());
    read += page->jobs.size();
    for (auto& job : page->jobs) {
      if (failed_at(job) < filter.since.value_or(WallTime::min())) continue;
      if (!contains_ignoring_case(job.error, filter.search)) continue;
      job.worker = names.worker_of(job);
      keep_summary_only(job);
      failures.jobs.push_back(std::move(job));
    }
    if (failures.away.empty()) failures.away = std::move(page->away);
    query.after = std::move(page->cursor);
  } while (!query.after.empty() && read < limits::kConsoleFailures);
  if (!std::exchange(query.after, {}).empty()) {
    const auto all = control::count_jobs(nodes, query);
    if (!all) return fail(all.error());
    failures.unread = all->count - std::min(all->count, read);
  }
  std::ranges::stable_sort(failures.jobs, std::greater{}, failed_at);
  return failures;
}

std::vector<FailureGroup> group_failures(const std::vector<JobInfo>& jobs, GroupBy by) {
  std::vector<FailureGroup> groups;
  std::map<std::string, std::size_t> positions;
  for (const auto& job : jobs) {
    const auto [at, is_new] = positions.try_emplace(
        by == GroupBy::kError ? error_pattern(job.error) : job.worker, groups.size());
    if (is_new) {
      const auto hash = std::hash<std::string>{}(at->first);
      groups.push_back({(by == GroupBy::kError ? 'e' : 'w') + std::to_string(hash), at->first});
    }
    groups[at->second].jobs.push_back(&job);
  }
  std::ranges::stable_sort(groups, std::greater{},
                           [](const FailureGroup& group) { return group.jobs.size(); });
  return groups;
}

FailureGroup find_failure_group(const std::vector<JobInfo>& jobs, const std::string& id) {
  auto groups = group_failures(jobs, id.starts_with('w') ? GroupBy::kWorker : GroupBy::kError);
  const auto found = std::ranges::find(groups, id, &FailureGroup::id);
  return found == groups.end() ? FailureGroup{id} : std::move(*found);
}

}  // namespace headrace::console
