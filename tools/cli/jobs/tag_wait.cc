#include "tools/cli/jobs/tag_wait.h"

#include <algorithm>
#include <iostream>
#include <thread>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/client/connection.h"
#include "nodes/control/failing_jobs.h"
#include "nodes/control/job_failure.h"
#include "nodes/control/replica_survey.h"
#include "tools/cli/command.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/progress_bar.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

using TagClock = std::chrono::steady_clock;

int report_tag(const TagWait& wait, const TagCounts& counts) {
  if (wait.json) {
    std::cout << line({{"tag", wait.tag},
                       {"succeeded", counts.succeeded},
                       {"failed", counts.failed},
                       {"stopped", counts.stopped},
                       {"unfinished", counts.unfinished()}})
              << '\n';
  } else {
    std::cout << cell(wait.tag) << ": " << counts.succeeded << " succeeded, " << counts.failed
              << " failed, " << counts.stopped << " stopped, " << counts.unfinished()
              << " unfinished\n";
    if (counts.failed > 0) {
      print_hint("`headrace job list --failed --everywhere --tag " + shell_word(wait.tag) +
                 "` shows the failed jobs");
    }
  }
  return counts.failed + counts.stopped == 0 ? kDone : kFailure;
}

// For a tag that only the jobs of tenants have. Fails with kInvalid if several tenants use the tag.
Result<TagTenant> only_tenant_of(control::FanOut& nodes, const std::string& tag) {
  JobFilter filter{.limit = 1, .tag = tag, .everywhere = true};
  const auto first = control::search_jobs(nodes, filter);
  if (!first) return fail(first.error());
  if (first->jobs.empty() || first->jobs.front().tenant.empty()) return TagTenant("");
  const auto all = control::count_jobs(nodes, filter);
  if (!all) return fail(all.error());
  filter.tenant = first->jobs.front().tenant;
  const auto own = control::count_jobs(nodes, filter);
  if (!own) return fail(own.error());
  filter.tenant.clear();
  // The retention may have deleted jobs between the counts.
  const auto again = control::count_jobs(nodes, filter);
  if (!again) return fail(again.error());
  filter.tenant = first->jobs.front().tenant;
  if (own->count >= std::min(all->count, again->count)) return TagTenant(filter.tenant);
  return fail(Code::kInvalid, "the jobs with the tag " + shown(tag) +
                                  " belong to several credentials with topic limits, such as " +
                                  shown(filter.tenant) + "; choose one with --tenant NAME");
}

// The wait has not covered the jobs of other tenants, so its success says nothing about them.
void warn_of_other_jobs(control::FanOut& nodes, const std::string& tag) {
  const JobFilter unfinished{.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive},
                             .tag = tag,
                             .everywhere = true};
  const auto others = control::count_jobs(nodes, unfinished);
  if (!others)
    return print_warning("cannot look for other jobs with the same tag: " + others.error().message);
  if (others->count == 0) return;
  print_warning("this wait has not covered " + count_of(others->count, "unfinished job") +
                " with the same tag; to wait for the jobs of a credential with topic limits, pass "
                "--tenant NAME");
}

// Counts the jobs that a wait covers. The first jobs that are found decide whose jobs these are, so
// a tenant cannot prolong or fail the wait for other jobs by using their tag.
class TagCounter final {
 public:
  explicit TagCounter(const TagWait& wait)
      : tag_(wait.tag), tenant_(wait.tenant), decided_(wait.has_jobs || !wait.tenant.empty()) {}

  Result<TagCounts> count(control::FanOut& nodes) {
    auto counts = count_tag(nodes, tag_, tenant_);
    if (counts && counts->total() > 0) decided_ = true;
    if (decided_ || !counts || !counts->offline.empty()) return counts;
    return only_tenant_of(nodes, tag_).and_then([&](const TagTenant& tenant) {
      tenant_ = tenant;
      decided_ = true;
      return count_tag(nodes, tag_, tenant_);
    });
  }
  const TagTenant& tenant() const { return tenant_; }

 private:
  std::string tag_;
  TagTenant tenant_;
  bool decided_;
};

}  // namespace

Result<TagCounts> count_tag(control::FanOut& nodes, const std::string& tag,
                            const TagTenant& tenant) {
  TagCounts counts;
  std::vector<OwnerInfo> offline;
  Result<void> good;
  const auto count = [&](std::vector<JobState> states, bool without_retried = false) {
    JobFilter filter{.states = std::move(states), .tag = tag, .everywhere = true};
    filter.tenant = tenant.value_or("");
    if (without_retried) filter.retried = false;
    const auto tally =
        good.and_then([&] { return control::count_jobs(nodes, filter, tenant == ""); });
    if (!tally) good = fail(tally.error());
    if (tally) offline.insert(offline.end(), tally->away.begin(), tally->away.end());
    return tally ? tally->count : 0;
  };
  const std::vector unfinished{JobState::kQueued, JobState::kDelayed, JobState::kActive};
  auto left = count(unfinished);
  if (left > 0) counts.active = count({JobState::kActive});
  counts.succeeded = count({JobState::kSucceeded});
  counts.failed = count({std::begin(kFailedStates), std::end(kFailedStates)}, true);
  counts.stopped = count({JobState::kStopped, JobState::kDropped}, true);
  if (counts.failed > 0 && counts.stopped > 0) {
    // A job that has missed its deadline is in both counts, and only one state at a time shows that.
    auto missed = counts.failed;
    for (const JobState state : kFailedStates) missed -= std::min(missed, count({state}, true));
    counts.stopped -= std::min(counts.stopped, missed);
  }
  // One count can miss a job that moves between owners, or the copy of a job that is retried.
  if (left == 0) left = count(unfinished);
  counts.active = std::min(counts.active, left);
  counts.waiting = left - counts.active;
  if (good) offline = control::owners_with_hidden_jobs(nodes, std::move(offline));
  if (!offline.empty()) counts.offline = offline.front().name;
  return good.map([&] { return counts; });
}

std::string why_tag_waits(control::FanOut& nodes, const std::string& tag, const TagCounts& counts,
                          const TagTenant& tenant) {
  if (!counts.offline.empty()) {
    return "store " + counts.offline + " is offline, and may have jobs with this tag";
  }
  if (counts.active > 0) return {};
  JobFilter filter{.state = JobState::kQueued, .limit = 1, .tag = tag, .everywhere = true};
  filter.tenant = tenant.value_or("");
  const auto page = control::search_jobs(nodes, filter, tenant == "");
  return page && !page->jobs.empty() ? page->jobs.front().why : "";
}

int wait_for_tag(const Client& client, const TagWait& wait) {
  constexpr Millis kQuiet{2000};
  const auto began = TagClock::now();
  const auto deadline = began + wait.timeout.value_or(kLongestDuration);
  ProgressBar display(wait.tag);
  TagCounter counter(wait);
  std::optional<TagCounts> last;
  for (bool has_jobs = wait.has_jobs;;) {
    const auto asked = TagClock::now();
    const auto timeout =
        std::clamp(std::chrono::ceil<Millis>(deadline - asked), Millis{5000}, Millis{30000});
    auto nodes = job_fan_out(client, timeout);
    const auto counts = counter.count(nodes);
    const Code code = counts ? Code::kTimeout : counts.error().code;
    if (!counts && !last && code == Code::kTimeout && TagClock::now() < deadline) {
      display.note(counts.error().message);
      continue;
    }
    if (!counts && (!last || (code != Code::kUnreachable && code != Code::kTimeout))) {
      display.clear();
      return failure(counts.error());
    }
    if (counts) last = *counts;
    has_jobs = has_jobs || last->total() > 0;
    if (last->complete()) {
      display.clear();
      if (has_jobs && wait.tenant.empty()) warn_of_other_jobs(nodes, wait.tag);
      if (has_jobs) return report_tag(wait, *last);
      return failure({Code::kNotFound, "no job has the tag " + shown(wait.tag)});
    }
    const auto now = TagClock::now();
    if (!counts) display.note(counts.error().message);
    if (counts && (now - began >= kQuiet || now >= deadline)) {
      display.note(why_tag_waits(nodes, wait.tag, *last, counter.tenant()));
    }
    if (now >= deadline) break;
    display.show(*last);
    std::this_thread::sleep_until(std::min(now + pause_after_count(now - asked), deadline));
  }
  display.clear();
  report_tag(wait, *last);
  JobFilter filter{.tag = wait.tag};
  filter.tenant = counter.tenant().value_or("");
  const auto failing =
      control::find_failing_job(client::connection_of(client), filter, counter.tenant() == "");
  failure({Code::kTimeout, "the jobs with the tag " + shown(wait.tag) + " did not finish in time" +
                               (failing ? name_failing_job(*failing) : "")});
  return kNotInTime;
}

}  // namespace headrace::cli
