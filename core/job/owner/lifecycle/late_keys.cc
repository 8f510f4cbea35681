#include "core/job/owner/lifecycle/late_keys.h"

#include <algorithm>

#include "core/job/owner/lifecycle/job_amender.h"
#include "core/job/owner/lifecycle/task_keys.h"
#include "core/job/owner/tables/caller_order.h"
#include "core/job_store/ids/job_content.h"
#include "core/job_store/search.h"

namespace headrace::job {
namespace {

// A job that a worker has only refused, because it could not run the job, has not run.
bool has_run(const Job& job) {
  return job.deliveries > 0 || (job.started && job.extended->tried.empty());
}

// A larger payload is not read for a comparison, because a page of jobs is compared at once.
constexpr std::uint64_t kLargestComparedPayload = 64 << 10;

// False if parts or a payload that could differ have not been read.
bool is_exact_copy(const Job& job, const Job& other) {
  const JobContent one = content_of(job), two = content_of(other);
  const bool has_digests = !one.content_digest.empty() && !two.content_digest.empty();
  const bool has_same_payload =
      one.payload.size() == one.payload_bytes && one.payload == two.payload;
  return one.matches(two) && (has_digests || (has_same_payload && !job.wait && !other.wait));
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
  bool has_new_unique = false;
  for (const auto& [topic, task] : queues_.table()->tasks().all()) {
    const TaskOptions* old = before.find(topic, {});
    const auto is_new = [&, &now = task](KeyTemplate TaskOptions::*key) {
      return !(now.*key).text.empty() && (old == nullptr || (old->*key).text.empty());
    };
    const auto next = queues_.lane_sets().lower_bound({topic});
    const bool has_lanes = next != queues_.lane_sets().end() && next->first.topic == topic;
    if (has_lanes && (is_new(&TaskOptions::key) || is_new(&TaskOptions::unique)))
      find_jobs(turn, topic);
    has_new_unique |= is_new(&TaskOptions::unique);
  }
  if (has_new_unique) finisher_.failed_keys().rebuild(turn);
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
  if (page.empty()) return end_sweep(sweep->topic);
  const auto numbers = page.first(std::min(page.size(), limits::kChangedJobs));
  sweep->done += numbers.size();
  const auto use = [this, sweep](Turn& later, const std::vector<Result<JobPtr>>& jobs) {
    for (const Result<JobPtr>& job : jobs) {
      if (job && can_get_keys(**job)) give_keys(later, *job);
    }
    later.when({}, [this, sweep](Turn& next) { sweep_page(next, sweep); });
  };
  fetcher_.fetch_all(turn, {numbers.begin(), numbers.end()}, use);
}

void LateKeys::end_sweep(const std::string& topic) {
  sweeps_.erase(sweeps_.find(topic));
  dispatcher_.resume();
}

bool LateKeys::give_keys(Turn& turn, const JobPtr& job, const Rival* known) {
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
  const auto name = UniqueKeys::name_of(job->topic, keys->unique);
  auto holder = gets_unique ? storage_.unique_keys().find(name, turn) : std::nullopt;
  // A crash can have left the key's row without the job's late keys.
  if (holder && holder->id == job->id) holder.reset();
  if (holder && (known == nullptr || known->id != holder->id)) {
    read_rival(turn, *job, *holder);
    return true;
  }
  job->extended.edit().late_keys.edit() = std::move(*keys);
  job->use_late_keys();
  if (holder && can_repeat(*job, *holder, turn.wall)) {
    end_duplicate(turn, job, *known);
    return true;
  }
  if (gets_unique && !holder) take_unique_key(turn, name, *job);
  move_to_new_lanes(turn, {&job, 1}, storage_, queues_, waiting_);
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
  const QueueSpec* queue = queues_.table()->find(task.queue);
  const bool is_halted = queue != nullptr && !queues_.of(*queue).halted.empty();
  if (keys->queue.empty() && !is_halted && !queues_.table()->of(job.topic, "").suspended)
    keys->queue = task.queue;
  if (std::ranges::count(job.link->held_keys, order_of(*queues_.table(), job.topic, *keys)) > 0) {
    return fail(Code::kInvalid,
                "its task declares an ordering key that a job with key_until=done holds while it "
                "waits for this part");
  }
  return keys;
}

// No job of the topic starts during the read.
void LateKeys::read_rival(Turn& turn, const Job& job, const UniqueKeys::Holder& holder) {
  sweeps_.insert(job.topic);
  const bool with_payload = job.payload_bytes > 0 && job.payload_bytes <= kLargestComparedPayload;
  const auto go_on = [this, topic = job.topic, number = job.number, with_payload](
                         Turn& next, const Rival& rival) {
    const auto use = [this, topic, rival](Turn& later, const Result<JobPtr>& again) {
      if (again && can_get_keys(**again)) give_keys(later, *again, &rival);
      end_sweep(topic);
    };
    fetcher_.fetch(next, number, use, with_payload);
  };
  if (const JobPtr rival = storage_.find_memory_job(holder.id))
    return go_on(turn, {holder.id, rival});
  // Unlike the fetcher, a lookup also has the payload of an active job.
  const auto read = [go_on, id = holder.id](Turn& next, const Result<Lookups::Found>& found) {
    go_on(next, {id, found ? found->job : nullptr});
  };
  storage_.look_up(holder.id, read, with_payload);
}

// The job's adder was told that the job is new, so only an exact copy may go unnoticed.
void LateKeys::end_duplicate(Turn& turn, const JobPtr& job, const Rival& rival) {
  const auto why = "it is a duplicate of job " + rival.id.hex() +
                   ", by the unique key that its task has declared after its add";
  if (rival.job && is_exact_copy(*job, *rival.job)) {
    storage_.workflows().on_duplicate(turn, *job);
    return finisher_.cancel_waiting(turn, job, JobState::kDropped, why);
  }
  if (rival.job && rival.job->state == JobState::kSucceeded)
    job->extended.edit().done_by = rival.id;
  finisher_.cancel_waiting(
      turn, job, JobState::kError,
      why + ", but its arguments may differ; remove this job, or retry it if that job fails");
}

void LateKeys::take_unique_key(Turn& turn, const std::string& name, const Job& job) {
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
}

}  // namespace headrace::job
