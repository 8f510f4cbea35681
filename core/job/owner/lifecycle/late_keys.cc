#include "core/job/owner/lifecycle/late_keys.h"

#include <algorithm>

#include "core/job/owner/lifecycle/task_keys.h"
#include "core/job/owner/tables/caller_order.h"
#include "core/job_store/search.h"

namespace headrace::job {
namespace {

// A job that a worker has only refused, because it could not run the job, has not run.
bool has_run(const Job& job) {
  return job.deliveries > 0 || (job.started && job.extended->tried.empty());
}

}  // namespace

// Belongs to the reading thread while a page of the search is being read.
struct LateKeys::Sweep {
  std::string topic;
  std::vector<std::uint64_t> jobs{};
  std::size_t done = 0;
};

void LateKeys::on_tasks_changed(Turn& turn, const TaskTable& before) {
  if (!queues_.table()->tasks().has_keys()) return;
  for (const auto& [topic, task] : queues_.table()->tasks().all()) {
    const TaskOptions* old = before.find(topic, {});
    const auto is_new = [&, &now = task](KeyTemplate TaskOptions::*key) {
      return !(now.*key).text.empty() && (old == nullptr || (old->*key).text.empty());
    };
    const auto next = queues_.lane_sets().lower_bound({topic});
    const bool has_lanes = next != queues_.lane_sets().end() && next->first.topic == topic;
    if (has_lanes && (is_new(&TaskOptions::key) || is_new(&TaskOptions::unique)))
      find_jobs(turn, topic);
  }
}

void LateKeys::find_jobs(Turn& turn, const std::string& topic) {
  auto filter = Filter::make({.topic = topic, .states = {JobState::kQueued, JobState::kDelayed}},
                             {JobQuery::Detail::kCount});
  if (!filter) return;
  const auto sweep = std::make_shared<Sweep>(Sweep{topic});
  const auto visit = [sweep, table = queues_.table()](const Job& job, JobState /*state*/) {
    if (job.topic == sweep->topic &&
        task_with_more_keys(table->tasks(), job.topic, *job.extras) != nullptr)
      sweep->jobs.push_back(job.number);
  };
  storage_.memory_jobs().walk(0, [&](const JobPtr& job) {
    visit(*job, job->state);
    return true;
  });
  // After a failed read, the remaining jobs get their keys before they start.
  const auto done = [this, sweep](Turn& later, const Result<FoundJobs>& /*found*/) {
    std::ranges::sort(sweep->jobs);
    sweep_page(later, sweep);
  };
  sweeps_.insert(topic);
  search(
      turn, storage_.journal().segments(), storage_.viewpoint(turn),
      {.filter = std::move(*filter), .wanted = [] { return true; }, .done = done, .visit = visit});
}

void LateKeys::sweep_page(Turn& turn, const std::shared_ptr<Sweep>& sweep) {
  const auto page = std::span(sweep->jobs).subspan(sweep->done);
  if (page.empty()) {
    sweeps_.erase(sweeps_.find(sweep->topic));
    return dispatcher_.resume();
  }
  const auto numbers = page.first(std::min(page.size(), limits::kChangedJobs));
  sweep->done += numbers.size();
  const auto use = [this, sweep](Turn& later, const std::vector<Result<JobPtr>>& jobs) {
    for (const Result<JobPtr>& job : jobs) {
      if (job && waiting_.contains(**job) && !(*job)->waits() && !(*job)->params_dropped)
        give_keys(later, *job);
    }
    later.when({}, [this, sweep](Turn& next) { sweep_page(next, sweep); });
  };
  fetcher_.fetch_all(turn, {numbers.begin(), numbers.end()}, use);
}

bool LateKeys::give_keys(Turn& turn, const JobPtr& job) {
  const TaskOptions* task = task_with_more_keys(queues_.table()->tasks(), job->topic, *job->extras);
  if (task == nullptr || job->extras->retry_of) return false;  // JobRetrier gives a copy its keys.
  auto keys = keys_for(*job, *task);
  if (!keys) {
    if (has_run(*job)) return false;
    finisher_.cancel_waiting(turn, job, JobState::kError,
                             "it has not run, because " + keys.error().message +
                                 "; the job was added before that declaration; to run the job "
                                 "without the key, retry it");
    return true;
  }
  const bool gets_unique = keys->unique != job->extras->unique;
  job->extended.edit().late_keys.edit() = std::move(*keys);
  job->use_late_keys();
  if (const auto holder = gets_unique ? take_unique_key(turn, *job) : std::nullopt) {
    storage_.workflows().on_duplicate(turn, *job);
    finisher_.cancel_waiting(turn, job, JobState::kDropped,
                             "it is a duplicate of job " + holder->hex() +
                                 ", by the unique key that its task has declared after its add");
    return true;
  }
  move_to_its_lane(turn, *job);
  storage_.write(turn, *job);
  fetcher_.on_amended(job);
  waiting_.cache().forget(job->number);
  waiting_.cache().wait_for_commits();
  dispatcher_.resume();
  return true;
}

Result<JobExtras> LateKeys::keys_for(const Job& job, const TaskOptions& task) const {
  auto keys = late_keys_of(job, task);
  if (!keys || keys->key == job.extras->key) return keys;
  // An order holds only within a queue, and newer jobs go to the task's queue. The transfer of a
  // halted queue would miss a job that joins it with an old number.
  const QueueSpec* queue = keys->queue.empty() ? queues_.table()->find(task.queue) : nullptr;
  const bool is_suspended = queues_.table()->of(job.topic, keys->queue).suspended;
  if (queue != nullptr && queues_.of(*queue).halted.empty() && !is_suspended)
    keys->queue = queue->name;
  if (std::ranges::count(job.link->held_keys, order_of(*queues_.table(), job.topic, *keys)) > 0) {
    return fail(Code::kInvalid,
                "its task declares an ordering key that a job with key_until=done holds while it "
                "waits for this part");
  }
  return keys;
}

// Returns the other job that has the key, if this job is its duplicate.
std::optional<JobId> LateKeys::take_unique_key(Turn& turn, const Job& job) {
  const auto name = UniqueKeys::name_of(job.topic, job.extras->unique);
  // A crash can have left the key's row without the job's late keys.
  if (const auto holder = storage_.unique_keys().find(name, turn); holder && holder->id != job.id)
    return can_repeat(job, *holder, turn.wall) ? std::optional(holder->id) : std::nullopt;
  const Millis window = key_is_held_for(job, turn.wall);
  const bool has_window = window != Millis::max();
  storage_.unique_keys().hold(
      turn, name,
      {.id = job.id,
       .number = job.number,
       .level = job.level,
       .until = has_window ? storage_.time(turn) + window : StoreTime::max(),
       .queue = job.extras->queue,
       .outlasts_window = has_window});
  return {};
}

void LateKeys::move_to_its_lane(Turn& turn, Job& job) {
  Lane& from = queues_.lane(job.lane);
  if (from.name() == job.lane_name()) return;
  if (!queues_.settled()) queues_.settle(from);
  waiting_.rerouted().return_to_lane(job.number);
  Lane& to = queues_.admit(job.lane_name());
  if (job.stored() && !std::exchange(to.stored, true))
    Journal::put_lane(turn, to.number, to.name());
  if (!waiting_.timers().set_lane(turn, job, to)) queues_.move_waiting(from, to, {job.number});
  queues_.leave(from);
}

}  // namespace headrace::job
