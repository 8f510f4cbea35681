// Recalls jobs that wait at one consumer while another is idle. The owner sees which consumer is
// idle, but only the consumer that holds the jobs knows how long they will wait, so it decides. In
// the same way, the owner only reports an urgent job, and the consumer makes room (prefetch.h).
#include "core/job/dispatch/dispatcher.h"
#include "core/job/messages.h"

namespace headrace::job {
namespace {

constexpr Millis kBalanceEvery{2};
constexpr Micros kForEachWindow{10};  // Added per window, so that balancing takes 1 % of the time.
constexpr Millis kRecallAgain{10};
// Even a window with no more jobs than slots may have jobs waiting behind those of other senders.
constexpr Millis kMayWaitAfter{200}, kMayWaitAgain{1000};
constexpr std::size_t kPartnersTried = 16;
constexpr unsigned kRepeatFor = 300, kRepeatEvery = 5;  // In window periods.
constexpr Millis kTellUrgentAgain{500};                 // The message may be lost.

int next_priority(const ReadySet& ready_set) {
  return ready_set.ready.empty() ? -1 : ready_set.ready.begin()->second->priority;
}

bool is_idle(const Window& window, MonoTime now) {
  return window.open() && window.ready_set->offered == 0 && window.held() < window.slots &&
         window.room() > 0 && window.crowded_until <= now && window.no_recalls_until <= now;
}

bool may_have_waiting(const Window& window, MonoTime now) {
  const auto flights = window.sender.flights();
  return window.open() && window.recall_at <= now &&
         (flights > window.slots || (flights > 0 && window.left + kMayWaitAfter <= now));
}

void send_recall(Turn& turn, const Window& from, Recall recall) {
  recall.number = from.id.consumer;
  recall.queue = from.id.queue;
  turn.send(from.key.node, wire::Lane::kData, to_message(std::move(recall)));
}

}  // namespace

void Dispatcher::recall_all(Turn& turn, Window& from) {
  from.outdated = from.newest;
  from.repeats = kRepeatFor;
  recall_again(turn, from);
}

void Dispatcher::recall_again(Turn& turn, Window& from) {
  if (from.sender.flights() == 0) {
    from.repeats = 0;
  } else if (from.repeats-- % kRepeatEvery == 0) {
    send_recall(turn, from, {.most = from.outdated});
  }
}

void Dispatcher::handed_back(Window& window, MonoTime now) {
  // The consumer is stalled. If it counted as busy, it would get and return the same jobs again.
  window.last_outcome = MonoTime::min();
  window.crowded_until = now + kMayWaitAgain;
  window.recall_at = now;
}

void Dispatcher::notice_urgent(const ReadySet& ready_set) {
  Takers& takers = takers_.at(ready_set.number);
  const auto priority = next_priority(ready_set);
  if (priority <= std::exchange(takers.priority, priority)) return;
  for (const auto& [key, window] : takers.windows) {
    if (window->held() > 0 || offered(*window) > 0) changed(*window);
  }
}

void Dispatcher::tell_urgent(Turn& turn, Window& window) {
  if (!window.open()) return;
  const auto priority = next_priority(*window.ready_set);
  int& seen = takers_.at(window.ready_set->number).priority;
  seen = std::min(seen, priority);
  window.told_priority = std::min(window.told_priority, priority);
  const bool lacks_credit = window.credit() == 0 && offered(window) > 0;
  const bool at_limit = offered(window) == 0 && window.held() > 0;
  if (priority <= 0 || (!lacks_credit && !at_limit)) return;
  if (priority == window.told_priority && turn.mono < window.tell_again_at) return;
  window.told_priority = priority;
  window.tell_again_at = turn.mono + kTellUrgentAgain;
  send_recall(turn, window,
              {.urgent = static_cast<std::uint64_t>(priority), .lacks_credit = lacks_credit});
}

void Dispatcher::recall_for(Turn& turn, Window& idle, Window& from) {
  if (idle.credit() == 0) {  // The consumer arrived while no job waited here.
    idle.passed_over = true;
    return changed(idle);
  }
  from.recall_at = turn.mono + (from.sender.flights() > from.slots ? kRecallAgain : kMayWaitAgain);
  const auto pace = static_cast<std::uint64_t>(idle.mean_run.count()) / idle.slots;
  auto topics = idle.ready_set->topics.common_pattern(from.ready_set->topics, from.partner);
  send_recall(turn, from, {.topics = std::move(topics), .pace = pace, .most = idle.credit()});
}

void Dispatcher::balance(Turn& turn) {
  if (!balance_due_ || turn.mono < balance_at_) return;
  balance_due_ = false;
  balance_at_ = turn.mono + kBalanceEvery + kForEachWindow * windows_.size();
  std::map<QueueNumber, std::vector<Window*>> idle;
  std::vector<Window*> loaded;
  surplus_ = false;
  for (auto& [key, window] : windows_) {
    surplus_ |= window.sender.flights() > window.slots;
    if (is_idle(window, turn.mono)) idle[key.queue].push_back(&window);
    if (may_have_waiting(window, turn.mono)) loaded.push_back(&window);
  }
  for (Window* from : loaded) {
    auto& partners = idle[from->key.queue];
    for (auto tries = std::min(partners.size(), kPartnersTried); tries > 0; --tries) {
      Window*& partner = partners[++from->partner % partners.size()];
      if (partner == from || !partner->ready_set->topics.overlaps(from->ready_set->topics))
        continue;
      recall_for(turn, *partner, *from);
      partner = partners.back();
      partners.pop_back();
      break;
    }
  }
}

}  // namespace headrace::job
