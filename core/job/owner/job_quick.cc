// Shortcuts for quick jobs under an order or a limit, whose cost would otherwise be mostly waiting.
//
// Such a job normally asks the owner before it starts. The answer proves to the consumer that the
// job's place is reserved for a lease from the time of the question. An earlier report of the same
// consumer proves as much, so the owner *grants* a quick job by sending it with that report's time.
// The owner must then assume that the job may be running, and waits out the lease if the consumer
// is lost. Slower jobs gain little, so they keep asking.
#include <algorithm>

#include "core/job/owner/job_owner.h"

namespace headrace::job {
namespace {

constexpr Millis kBusyWithin{100};    // An idle consumer may have died unnoticed.
constexpr Millis kPlaceOpenFor{100};  // Then the usual rules choose the consumer of a place again.
constexpr Millis kWorkInPlace{4};     // An urgent job may wait this long.
constexpr std::uint64_t kJobsInPlace = 128;
constexpr std::uint64_t kMostPlaces = 256;  // More jobs at once share the syncs well enough.

bool is_quick_and_busy(const Window& window, MonoTime now) {
  return window.is_quick() && now - kBusyWithin < window.last_outcome;
}

// Whether the owner need not hear of the job's start, and any consumer may run the job.
bool is_ordinary(const Job& job) {
  return !job.extended->on_probation() && job.extended->tried.empty() &&
         job.extras->unique_until != UniqueUntil::kStarted;
}

}  // namespace

bool JobOwner::may_grant(const Now& now, const Job& job, const Window& window) const {
  return job.extended->fenced && is_quick_and_busy(window, now.mono) && is_ordinary(job) &&
         window.report_sent != 0 && now.mono - job.extended->lease / 8 < window.report_heard &&
         window.queue->spec.interval == Nanos{};
}

bool JobOwner::may_share_places(const Now& now, const Window& window) const {
  const QueueSpec& spec = window.queue->spec;
  return spec.concurrency <= kMostPlaces && spec.interval == Nanos{} && !spec.prefer_adder &&
         window.queue->waiting > 0 && is_quick_and_busy(window, now.mono) &&
         (window.report_sent != 0 || window.key.node == config_.self);
}

// Returns the ID of the place that this job opens, or 0.
std::uint64_t JobOwner::open_place(const Now& now, const Job& job, const Window& window) {
  if (!may_share_places(now, window) || !is_ordinary(job)) return 0;
  places_.open(job.dispatch->token.number, window, now.mono + kPlaceOpenFor);
  return job.dispatch->token.number;
}

// The places take turns, so that jobs start nearly in the order of their dispatch.
void JobOwner::fill_places(Turn& turn) {
  for (bool more = true; more;) {
    more = false;
    for (const auto& [id, place] : places_.all()) more |= add_to_place(turn, id, place);
  }
}

bool JobOwner::add_to_place(Turn& turn, std::uint64_t id, const SharedPlaces::Place& place) {
  if (place.open_until <= turn.mono || place.jobs >= kJobsInPlace) return false;
  Window* window = dispatcher_.find(place.window);
  if (window == nullptr || window->credit() == 0 || !may_share_places(turn, *window) ||
      window->mean_run * place.jobs >= kWorkInPlace || !queues_.may_share(*window->ready_set)) {
    return false;
  }
  ReadySet& ready_set = *window->ready_set;
  Lane& lane = Queues::next(ready_set);
  const JobPtr next = at_hand_.peek(lane.rank.place.job);
  if (next != nullptr && !is_ordinary(*next)) return false;
  if (dispatch(turn, ready_set, lane, *window, id) == nullptr) return false;
  ++ready_set.starts;
  dispatcher_.served(*window);
  return true;
}

}  // namespace headrace::job
