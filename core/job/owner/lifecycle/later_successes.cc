#include "core/job/owner/lifecycle/later_successes.h"

#include <algorithm>

#include "core/job/owner/lifecycle/task_keys.h"
#include "core/job_store/search.h"

namespace headrace::job {
namespace {

// Belongs to the reading thread while a page of the search is being read.
struct KeyMatcher {
  struct Failed {
    JobId id;
    AddOrder order;
  };
  std::multimap<std::string, Failed> failed;  // By UniqueKeys::name_of().
  RetryRefusals refusals;

  void see(const Job& job) {
    if (job.state != JobState::kSucceeded || job.extras->unique.empty()) return;
    auto [at, end] = failed.equal_range(UniqueKeys::name_of(job.topic, job.extras->unique));
    for (; at != end; ++at) {
      const Failed& one = at->second;
      if (one.order.precedes(AddOrder(job)))
        refusals.insert_or_assign(one.order.number, work_is_done(one.id, job.id));
    }
  }
};

void search_successes(Turn& turn, JobStorage& storage, const std::vector<Result<JobPtr>>& jobs,
                      const FoundRefusals& done) {
  const auto matcher = std::make_shared<KeyMatcher>();
  std::uint64_t oldest = UINT64_MAX;
  // Any condition on the contents makes the search read them.
  JobFilter filter{.state = JobState::kSucceeded, .since = WallTime{}};
  const ViewContext view = storage.viewpoint(turn);
  for (const Result<JobPtr>& fetched : jobs) {
    if (!fetched) continue;
    const JobPtr keyed = with_late_keys(**fetched, view.queues->tasks());
    const JobPtr& job = keyed ? keyed : *fetched;
    if (!is_open_work(*job) || job->extras->unique.empty()) continue;
    auto name = UniqueKeys::name_of(job->topic, job->extras->unique);
    // The holder could succeed after the search has passed it.
    if (const auto holder = storage.unique_keys().find(name, turn); holder && holder->id != job->id)
      matcher->refusals.emplace(job->number, key_is_held(*job, holder->id));
    filter.topic = matcher->failed.empty() || filter.topic == job->topic ? job->topic : "";
    matcher->failed.emplace(std::move(name), KeyMatcher::Failed{job->id, AddOrder(*job)});
    oldest = std::min(oldest, job->number);
  }
  if (matcher->failed.empty()) return done(turn, {});
  storage.memory_jobs().walk(oldest, [&](const JobPtr& job) {
    matcher->see(*job);
    return true;
  });
  const auto end = [matcher, done](Turn& later, const Result<FoundJobs>& read) {
    for (const auto& [name, job] : matcher->failed) {
      if (!read) matcher->refusals.emplace(job.order.number, read.error());
    }
    done(later, std::move(matcher->refusals));
  };
  auto valid = Filter::make(filter, {.detail = JobQuery::Detail::kCount, .above = oldest});
  if (!valid) return end(turn, fail(valid.error()));
  search(turn, storage.journal().segments(), view,
         {.filter = std::move(*valid),
          .wanted = [] { return true; },
          .done = end,
          .visit = [matcher](const Job& job, JobState /*state*/) { matcher->see(job); }});
}

}  // namespace

bool is_open_work(const Job& job) {
  return is_terminal(job.state) && job.state != JobState::kSucceeded && !job.extended->retried_as &&
         !job.extended->removed && job.extended->done_by.is_zero();
}

Error work_is_done(const JobId& job, const JobId& success) {
  return {Code::kInvalid, "cannot retry job " + job.hex() + ": job " + success.hex() +
                              " has succeeded with the same unique key; remove the failed job, or "
                              "add a new job to do the work again"};
}

Error key_is_held(const Job& job, const JobId& holder) {
  return {Code::kInvalid,
          "cannot retry job " + job.id.hex() + ": job " + holder.hex() +
              " now holds its unique key; if that job does the work, remove the failed job"};
}

void find_later_successes(Turn& turn, JobStorage& storage, JobFetcher& fetcher,
                          std::vector<std::uint64_t> numbers, FoundRefusals done) {
  std::ranges::sort(numbers);
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  const auto use = [&storage, done = std::move(done)](Turn& later, const auto& jobs) {
    search_successes(later, storage, jobs, done);
  };
  fetcher.fetch_all(turn, numbers, use);
}

}  // namespace headrace::job
