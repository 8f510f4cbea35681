// A handler has handed its job back of its own accord. That is no attempt, so only a pause keeps a
// job that is handed back every time from running in a tight loop.
#include <algorithm>

#include "core/job/owner/job_owner.h"

namespace headrace::job {
namespace {

constexpr Millis kFirstHandBackPause{100};
constexpr Millis kLongestHandBackPause{30'000};
constexpr Millis kReturnsWithin{5'000};  // beyond the time that its last round took

// None after the first hand-back, then doubling.
Millis pause_after(std::uint32_t hand_backs, const QueueSpec& queue) {
  if (hand_backs < 2) return {};
  const Millis doubled = kFirstHandBackPause * (1 << std::min(hand_backs - 2, 16U));
  return std::min({doubled, kLongestHandBackPause, queue.max_backoff});
}

}  // namespace

void JobOwner::handed_back(Turn& turn, const JobPtr& job, std::optional<Millis> after) {
  Lane& lane = queues_.lane(job->lane);
  ExtendedState& extended = job->extended.edit();
  --job->deliveries;
  ++counts_.taken_back;
  if (extended.gives_way) return cancel(turn, job, JobState::kDropped, kGaveWay);
  if (extended.ends_as || job->expired(turn.wall)) {
    const auto state = extended.ends_as.value_or(JobState::kExpired);
    return cancel(turn, job, state, why_ended(state));
  }
  if (extended.hand_backs < UINT32_MAX) ++extended.hand_backs;
  Queue& queue = *lane.queue;
  const auto pause = after.value_or(pause_after(extended.hand_backs, queue.spec));
  if (after) {
    ++queue.postponed;
  } else if (extended.hand_backs > 1) {
    const auto ran = std::max(turn.wall - job->started.value_or(turn.wall), Micros{0});
    queue.hand_back_loop = {job->id, turn.mono + pause + ran + kReturnsWithin, queue.outcomes()};
  }
  if (pause > Millis{}) {
    job->due = turn.wall + pause;
    job->stamp = journal_.time(turn) + pause;
    queues_.pause(lane);
    delay(turn, *job, job->stored());
  } else {
    const auto number = job->number;
    queues_.push_ahead(lane, lane.strict() ? ahead_of_all(number) : Place{number, number});
  }
  record(turn, *job);
  notify(turn, News::kReturned, *job, *job->consumer);
}

}  // namespace headrace::job
