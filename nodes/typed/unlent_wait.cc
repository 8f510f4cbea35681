#include "headrace/unlent_wait.h"

#include "nodes/handlers/consumer_entry.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

// Whether `job` needs a slot of the run's consumer, or a place under the limits of the run's queue.
bool may_hold_up(const RunningJobState& run, const JobInfo& job) {
  const std::string_view window = run.job->from.queue;  // "QUEUE" or "QUEUE@STORE".
  const bool shares_limit =
      run.job->terms->in_order && window.substr(0, window.find('@')) == job.queue;
  return !run.lent && job.state == JobState::kQueued &&
         (shares_limit || run.consumer->config.topics.matches(job.topic));
}

bool is_time_to_warn() {
  constexpr std::chrono::minutes kWarnEvery{10};  // The waits may have nothing to do with any job.
  static std::atomic<MonoTime> next{MonoTime::min()};
  auto due = next.load();
  return mono_now() >= due && next.compare_exchange_strong(due, mono_now() + kWarnEvery);
}

}  // namespace

void warn_if_holding_up(const std::vector<DeferredJob>& running, const JobHandle& awaited) {
  std::vector<std::weak_ptr<RunningJobState>> suspects;
  for (const DeferredJob& job : running) {
    RunningJobState& run = state_of(job.job());
    if (mono_now() - run.began >= kSuspectWaitsAfter) suspects.push_back(run.weak_from_this());
  }
  if (suspects.empty()) return;
  static_cast<void>(awaited.try_info([suspects](const Result<JobInfo>& job) {
    for (const auto& suspect : suspects) {
      const auto run = suspect.lock();
      if (!run || !job) continue;
      Log log;
      run->open_updates().while_open([&] {
        if (may_hold_up(*run, *job)) log = run->consumer->warn;
      });
      if (!log || !is_time_to_warn()) continue;
      log(LogCode::warning("job.wait_keeps_slot"),
          "a coroutine waits for job " + job->id.hex() + ", which may need the place of job " +
              run->job->id.hex() + " at " + run->job->topic +
              "; if the second job has started that coroutine, both wait for ever; start it with "
              "co_spawn(co_await this_coro::executor, ...), so that the job lends its place");
    }
  }));
}

}  // namespace headrace::runtime
