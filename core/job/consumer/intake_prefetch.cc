// Returns prefetched jobs to their owners before they begin, because the consumer has become slower
// or a more urgent job waits. Prefetch decides, and this file acts. Prefetched jobs also go back
// when a handler waits for another job, so that they do not start in the lent slot.
#include <algorithm>
#include <utility>

#include "core/job/consumer/job_intake.h"

namespace headrace::job {

void JobIntake::trim_prefetch(Turn& turn, Consumer& consumer) {
  // Jobs that are lined up behind a slow job may find a free place at their owner.
  if (!places_.empty() && consumer.stuck(turn.mono))
    return_waiting(turn, consumer, [](const HeldJob& job) { return job.terms->place != 0; });
  const auto slots = consumer.config.parallel;
  const auto run = std::max(consumer.automatic.mean_run(), consumer.stalled_for(turn.mono));
  const auto pace = run / slots;
  if (consumer.prefetch.review_due(turn.mono, pace, consumer.waiting.size())) {
    // Jobs that were handed to the slots in advance come back first, in the next turn.
    consumer.reviews_next = consumer.running > slots && !consumer.reviews_next;
    consumer.withdraws |= consumer.reviews_next;
    if (consumer.reviews_next) return;
    const auto displaced = consumer.prefetch.displaced(turn.mono, pace, consumer.waiting);
    if (!displaced.empty())
      return_waiting(turn, consumer, [&](const HeldJob& job) { return displaced.contains(&job); });
  }
  const auto held = consumer.window.occupancy();
  const auto high = consumer.window.marks().high;
  if (!consumer.prefetch.surplus_due(turn.mono, held > high)) return;
  const auto waiting = consumer.waiting.size();
  consumer.withdraws |= held - high > waiting;
  const auto staying = waiting - std::min<std::uint64_t>(waiting, held - high);
  std::size_t index = 0;
  return_waiting(turn, consumer, [&](const HeldJob&) { return index++ >= staying; });
}

// The owner has just been sent the reports of these waits. From then on it lets the consumer
// prefetch nothing, so only the first waiting run of each owner has anything to return.
void JobIntake::begin_first_waits(Turn& turn) {
  for (const auto run : std::exchange(first_waits_, {})) {
    const auto watched = watched_.find(run);
    if (watched == watched_.end() || watched->second.awaited.is_zero()) continue;
    Running& waiter = running_.at(run);
    const auto has_told_owner = [&](const auto& entry) {
      const Running& other = entry.second;
      return other.has_waited && !other.refused && other.consumer == waiter.consumer &&
             other.job->token.life == waiter.job->token.life;
    };
    if (std::ranges::none_of(running_, has_told_owner))
      return_prefetched(turn, waiter, watched->second.awaited);
    waiter.has_waited = true;
    keep_alone(turn, waiter);
  }
}

void JobIntake::return_prefetched(Turn& turn, const Running& waiter, const JobId& awaited) {
  const Meant meant = [&](const HeldJob& job) {
    return job.from.node == waiter.job->from.node && job.id != awaited;
  };
  for (auto& [run, running] : running_)
    running.recalled |=
        running.consumer == waiter.consumer && !running.asked && meant(*running.job);
  Consumer& consumer = consumers_.at(waiter.consumer);
  consumer.withdraws = true;
  return_waiting(turn, consumer, meant);
}

}  // namespace headrace::job
