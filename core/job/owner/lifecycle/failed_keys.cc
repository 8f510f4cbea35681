#include "core/job/owner/lifecycle/failed_keys.h"

#include "core/base/check.h"
#include "core/job/owner/lifecycle/task_keys.h"
#include "core/job_store/search.h"

namespace headrace::job {
namespace {

// The 31 bits of hash_of_key() would be too few for millions of keys.
std::size_t hash_of_name(const std::string& name) { return std::hash<std::string>{}(name); }

}  // namespace

void FailedKeys::enter(Index& index, const Job& job, const TaskTable& tasks) {
  if (!is_open_work(job)) return;
  const JobPtr keyed = with_late_keys(job, tasks);
  const std::string& unique = (keyed ? *keyed : job).extras->unique;
  if (!unique.empty())
    index.emplace(hash_of_name(UniqueKeys::name_of(job.topic, unique)), job.number);
}

// The search waits for the next turn, because an import leaves the history unsorted for a moment.
void FailedKeys::rebuild(Turn& turn) {
  must_search_again_ = true;
  if (!std::exchange(is_rebuilding_, true))
    turn.when({}, [this](Turn& next) { search_jobs(next); });
}

void FailedKeys::search_jobs(Turn& turn) {
  must_search_again_ = false;
  using enum JobState;
  // Any condition on the contents makes the search read them.
  auto filter = Filter::make(
      {.states = {kGivenUp, kError, kStopped, kDropped, kExpired}, .since = WallTime{}},
      {JobQuery::Detail::kCount});
  HEADRACE_CHECK(filter);
  // Belongs to the reading thread while a page of the search is being read.
  const auto found = std::make_shared<Index>();
  const auto visit = [found, table = queues_.table()](const Job& job, JobState /*state*/) {
    enter(*found, job, table->tasks());
  };
  storage_.memory_jobs().walk(0, [&](const JobPtr& job) {
    visit(*job, job->state);
    return true;
  });
  const auto before = std::make_shared<Index>(std::exchange(index_, {}));
  const auto done = [this, found, before](Turn& later, const Result<FoundJobs>& read) {
    if (!read) found->merge(*before);
    found->merge(index_);
    index_ = std::move(*found);
    limit_ = kLeastLimit + 2 * index_.size();
    if (must_search_again_) return search_jobs(later);
    is_rebuilding_ = false;
    for (const Success& success : std::exchange(postponed_, {})) mark_jobs(later, success, 0);
  };
  search(
      turn, storage_.journal().segments(), storage_.viewpoint(turn),
      {.filter = std::move(*filter), .wanted = [] { return true; }, .done = done, .visit = visit});
}

void FailedKeys::note(Turn& turn, const Job& job) {
  if (job.state != JobState::kSucceeded) {
    if (index_.size() >= limit_ && !is_rebuilding_) rebuild(turn);
    return enter(index_, job, queues_.table()->tasks());
  }
  if (job.extras->unique.empty() || (index_.empty() && !is_rebuilding_)) return;
  Success success{UniqueKeys::name_of(job.topic, job.extras->unique), AddOrder(job), job.id};
  if (!is_rebuilding_) return mark_jobs(turn, success, 0);
  postponed_.push_back(std::move(success));
}

// Marks one page of jobs in each turn.
void FailedKeys::mark_jobs(Turn& turn, const Success& success, std::uint64_t from) {
  const std::size_t hash = hash_of_name(success.key);
  std::vector<std::uint64_t> numbers;
  for (auto at = index_.lower_bound({hash, from});
       at != index_.end() && at->first == hash && numbers.size() < limits::kChangedJobs; ++at)
    numbers.push_back(at->second);
  if (numbers.empty()) return;
  const auto use = [this, success, hash, numbers](Turn& later, const auto& jobs) {
    for (std::size_t i = 0; i < jobs.size(); ++i) {
      const Result<JobPtr>& job = jobs[i];
      if (job ? mark(later, *job, success) : job.error().code == Code::kNotFound)
        index_.erase({hash, numbers[i]});
    }
    if (numbers.size() < limits::kChangedJobs) return;
    later.when({}, [this, success, last = numbers.back()](Turn& next) {
      mark_jobs(next, success, last + 1);
    });
  };
  fetcher_.fetch_all(turn, numbers, use);
}

// Returns false if another success may still mark the job.
bool FailedKeys::mark(Turn& turn, const JobPtr& job, const Success& success) {
  if (!is_open_work(*job)) return true;
  // Only the hash stands for a late key, because the job may lack the parameters that give the key.
  const std::string& unique = job->extras->unique;
  const bool has_key = unique.empty() ? job->topic == UniqueKeys::topic_of(success.key)
                                      : UniqueKeys::name_of(job->topic, unique) == success.key;
  // LateKeys ends a duplicate like this, and the key's holder may be the older job.
  const bool is_duplicate =
      job->state == JobState::kError && !job->extended->late_keys->unique.empty();
  const bool is_done = is_duplicate || AddOrder(*job).precedes(success.order);
  if (!has_key || !is_done || outgoing_.contains_finished(job->number)) return false;
  job->extended.edit().done_by = success.id;
  storage_.write(turn, *job);
  fetcher_.on_changed(job);
  return true;
}

}  // namespace headrace::job
