// The routes for the progress of the jobs that share a tag.
#include <algorithm>
#include <chrono>

#include "headrace/limits/console.h"
#include "nodes/control/fan_out_calls.h"
#include "tools/cli/jobs/tag_wait.h"
#include "tools/console/job_routes.h"

namespace headrace::console {
namespace {

using TagSeconds = std::chrono::duration<double>;

struct TagRun {
  WallTime started, finished;
};

// The average time between two finished jobs. `runs` is sorted by the finish, and is not empty.
// `from_first_job` says that no other job ran before these jobs.
//
// A period in which no job ran counts as at most three times the usual such period. So a pause
// overnight does not distort the pace, and the regular gaps of a rate limit remain part of it.
TagSeconds pace_of(const std::vector<TagRun>& runs, bool from_first_job) {
  auto earliest_start = runs.back().started;
  std::vector<Micros> gaps;
  for (std::size_t i = runs.size() - 1; i > 0; --i) {
    gaps.push_back(std::max(earliest_start - runs[i - 1].finished, Micros{0}));
    earliest_start = std::min(earliest_start, runs[i - 1].started);
  }
  auto span = runs.back().finished - (from_first_job ? earliest_start : runs.front().finished);
  std::ranges::sort(gaps);
  for (const auto gap : gaps) span -= std::max(gap - 3 * gaps[(gaps.size() - 1) / 2], Micros{0});
  return TagSeconds(std::max(span, Micros{0})) /
         static_cast<double>(runs.size() - (from_first_job ? 0 : 1));
}

// The estimate uses the times in the jobs' records, so the first answer already has it.
std::optional<TagSeconds> remaining_time_of(control::FanOut& nodes, const std::string& tag,
                                            const cli::TagCounts& counts) {
  if (counts.unfinished() == 0 || counts.succeeded == 0 || !counts.offline.empty()) return {};
  const JobFilter newest{.state = JobState::kSucceeded,
                         .limit = limits::kConsoleTagSample,
                         .newest = true,
                         .tag = tag,
                         .everywhere = true};
  const auto page = control::search_jobs(nodes, newest);
  if (!page) return {};
  std::vector<TagRun> runs;
  for (const auto& job : page->jobs) {
    if (job.started && job.finished) runs.push_back({*job.started, *job.finished});
  }
  if (runs.empty()) return {};
  std::ranges::sort(runs, {}, &TagRun::finished);
  const auto pace = pace_of(runs, runs.size() < newest.limit);
  const auto quiet =
      std::max(TagSeconds(std::chrono::system_clock::now() - runs.back().finished), TagSeconds{0});
  const bool stalled = counts.active == 0 && quiet > std::max(3 * pace, TagSeconds{10});
  if (stalled) return {};
  // The active jobs have made progress since the last job finished.
  const auto progress = std::min(quiet, pace * static_cast<double>(counts.active));
  return std::max(pace * static_cast<double>(counts.unfinished()) - progress, pace);
}

Result<Json> show_tag_progress(const Request& request) {
  const auto tag = request.required("name").value();
  control::FanOut nodes(request.target(), kLongCallTimeout);
  const auto counts = cli::count_tag(nodes, tag).value();
  const auto remaining = remaining_time_of(nodes, tag, counts);
  const auto why = counts.complete() ? "" : cli::why_tag_waits(nodes, tag, counts);
  return Json{{"tag", tag},
              {"total", counts.total()},
              {"waiting", counts.waiting},
              {"active", counts.active},
              {"succeeded", counts.succeeded},
              {"failed", counts.failed},
              {"stopped", counts.stopped},
              {"unfinished", counts.unfinished()},
              {"remaining", remaining ? Json(remaining->count()) : Json(nullptr)},
              {"why", why.empty() ? Json(nullptr) : Json(why)},
              {"offline", counts.offline.empty() ? Json(nullptr) : Json(counts.offline)}};
}

Result<Json> list_active_tags(const Request& request) {
  const JobFilter active{
      .state = JobState::kActive, .limit = limits::kConsoleListedJobs, .everywhere = true};
  const auto page = request.client().jobs().search(active, kLongCallTimeout).value();
  std::map<std::string, std::uint64_t> counts;
  for (const auto& job : page.jobs) {
    for (const auto& tag : job.tags) ++counts[tag];
  }
  Json tags = Json::array();
  for (const auto& [tag, count] : counts) tags.push_back({{"tag", tag}, {"active", count}});
  return Json{{"tags", std::move(tags)}, {"more", !page.cursor.empty()}};
}

}  // namespace

void add_tag_routes(Routes& routes) {
  routes.scan("/api/tag", {"name"}, show_tag_progress);
  routes.scan("/api/tags", {}, list_active_tags);
}

}  // namespace headrace::console
