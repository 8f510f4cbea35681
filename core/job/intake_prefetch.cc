// Jobs that were fetched ahead and go back before they begin, because the consumer has become slower
// or a more urgent job waits. Prefetch decides; this file carries its decisions out.
#include <algorithm>

#include "core/job/job_intake.h"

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

}  // namespace headrace::job
