#include "core/job/dispatch/dispatcher.h"

#include <algorithm>
#include <queue>
#include <utility>

#include "core/flow/period.h"
#include "core/job/limited.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kServedAtOnce = 1024;  // Keeps each turn short.
// A consumer that gives no credit for so many window periods is busy with another owner's jobs.
constexpr unsigned kMostDeferrals = 3;
// If a commit takes longer than this, the window gives up the credit that the consumer has asked
// back, so that other owners need not wait for this disk.
constexpr Millis kLeavesWithin{50};
// A consumer that has stopped answers only for a while, and all of those answers may be lost.
constexpr Millis kGoneAfter{10'000};
constexpr Millis kPacedAhead{20};
constexpr std::uint64_t kCreditAhead = 32;

}  // namespace

std::uint64_t ConsumerWindows::held() const {
  std::uint64_t jobs = 0;
  for (const Window* window : windows) jobs += window->held();
  return jobs;
}

std::uint64_t Window::room() const {
  const auto& kept = consumer->kept;
  if (!kept) return room_in_queue();
  const auto places = slots + kept->filled;
  const auto taken = consumer->held() + kept->detached;
  return taken < places ? std::min(places - taken, room_in_queue()) : 0;
}

std::uint64_t Window::room_in_queue() const {
  auto most = health.on_trial() ? slots : kNoLimit;
  // Under a rate, only quick jobs are prefetched: enough of them to bridge a sync and a round trip.
  if (const auto interval = queue->spec.interval; interval != Nanos{}) {
    const auto ahead = report_sent != 0 && is_quick() ? kPacedAhead / interval : 0;
    most = std::min(most, slots + static_cast<std::uint64_t>(ahead));
  }
  most = std::min({most, queue->spec.hwm, slowdown.most_jobs()});
  if (full || health.paused() || held() >= most || share->held >= share->most) return 0;
  return std::min(most - held(), share->most - share->held);
}

std::uint64_t Window::credit() const {
  return open() && bytes < limits::kWindowBytes && sender.credit() > leaving
             ? std::min(sender.credit() - leaving, room())
             : 0;
}

void Dispatcher::open(Window window, const TopicSet& topics) {
  const auto key = window.key;
  Window& opened = windows_.emplace(key, std::move(window)).first->second;
  opened.ready_set = &queues_.open_ready_set(*opened.queue, topics);
  opened.share = &share(key.node, *opened.queue);
  opened.share->windows.push_back(&opened);
  const ConsumerKey consumer{key.node, key.consumer};
  opened.consumer = &consumers_[consumer];
  opened.consumer->windows.push_back(&opened);
  if (const auto at = kept_.find(consumer); at != kept_.end()) opened.consumer->kept = at->second;
  opened.order.served = ++servings_;
  takers_[opened.ready_set->number].windows.emplace(key, &opened);
  changed(opened);
}

void Dispatcher::retire(Window& window) {
  if (window.ready_set == nullptr) return;
  unlist(window);
  ReadySet& ready_set = *std::exchange(window.ready_set, nullptr);
  changed(window);
  Takers& takers = takers_.at(ready_set.number);
  takers.idle.erase(window.key);
  takers.windows.erase(window.key);
  if (!takers.windows.empty()) return;
  takers_.erase(ready_set.number);
  queues_.close_ready_set(ready_set);
}

void Dispatcher::erase(Window& window) {
  retire(window);
  std::erase(window.share->windows, &window);
  std::erase(window.consumer->windows, &window);
  if (window.consumer->windows.empty()) consumers_.erase({window.key.node, window.key.consumer});
  windows_.erase(WindowKey{window.key});
}

void Dispatcher::keep_slots(KeptSlotsByConsumer kept) {
  for (const auto& [key, slots] : kept_) {
    if (!kept.contains(key)) set_kept(key, std::nullopt);
  }
  kept_ = std::move(kept);
  for (const auto& [key, slots] : kept_) set_kept(key, slots);
}

void Dispatcher::set_kept(const ConsumerKey& key, std::optional<KeptSlots> kept) {
  const auto at = consumers_.find(key);
  if (at == consumers_.end() || std::exchange(at->second.kept, kept) == kept) return;
  for (Window* window : at->second.windows) changed(*window);
}

void Dispatcher::limit(Turn& turn, const NodeId& node, const Queue& queue, std::uint64_t most) {
  Share& its = share(node, queue);
  if (std::exchange(its.most, most) == most) return;
  for (Window* window : its.windows) {
    if (its.held > most) recall_all(turn, *window);
    changed(*window);
  }
}

void Dispatcher::hold(Share& share) {
  ++share.held;
  for (Window* window : share.windows) changed(*window);
}

void Dispatcher::release(Share& share) {
  if (share.held-- != share.most) return;
  for (Window* window : share.windows) changed(*window);
}

void Dispatcher::forget_shares() {
  std::erase_if(shares_,
                [](const auto& one) { return one.second.held == 0 && one.second.windows.empty(); });
}

Window* Dispatcher::idle_at(const NodeId& node, const Lane& lane) {
  const auto at = shares_.find({node, lane.queue->number});
  if (at == shares_.end()) return nullptr;
  for (Window* window : at->second.windows) {
    const bool idle = window->credit() > 0 && window->held() < window->slots &&
                      window->crowded_until == MonoTime{};
    if (idle && window->ready_set->topics.matches(lane.topic)) return window;
  }
  return nullptr;
}

Dispatcher::Are Dispatcher::takers(const LaneSet& lane_set, Are enough) const {
  Are best = Are::kNone;
  for (const ReadySet* ready_set : lane_set.ready_sets) {
    if (ready_set->closed) continue;
    for (const auto& [key, window] : takers_.at(ready_set->number).windows) {
      if (!window->open()) continue;
      best = std::max(best, window->share->most == 0       ? Are::kBarred
                            : window->room_in_queue() == 0 ? Are::kAtLimit
                                                           : Are::kThere);
      if (best >= enough) return enough;
    }
  }
  return best;
}

std::vector<const Window*> Dispatcher::windows_for(const LaneSet& lane_set) const {
  std::vector<const Window*> found;
  for (const ReadySet* ready_set : lane_set.ready_sets) {
    if (ready_set->closed) continue;
    for (const auto& [key, window] : takers_.at(ready_set->number).windows) found.push_back(window);
  }
  return found;
}

Window* Dispatcher::find(const WindowKey& key) {
  const auto at = windows_.find(key);
  return at == windows_.end() ? nullptr : &at->second;
}

std::vector<Window*> Dispatcher::of(const NodeId& node) {
  std::vector<Window*> found;
  for (auto at = windows_.lower_bound({node}); at != windows_.end() && at->first.node == node;
       ++at) {
    found.push_back(&at->second);
  }
  return found;
}

void Dispatcher::unlist(Window& window) {
  if (std::exchange(window.free, false))
    takers_.at(window.ready_set->number).free.erase(window.order);
}

// Enters the window in the serving order according to its credit.
void Dispatcher::list(Window& window) {
  unlist(window);
  const WindowSender& sender = window.sender;
  for (; !window.large.empty(); window.large.pop_front()) {
    const auto& [item, bytes] = window.large.front();
    if (item > wire::ItemId{sender.session(), sender.passed()} && sender.flies(item)) break;
    window.bytes -= bytes;
  }
  const QueueSpec& spec = window.queue->spec;
  window.full = window.held() >= spec.hwm || (window.full && window.held() > spec.lwm);
  const auto credit = window.credit();
  if (credit == 0) return;
  window.order.taken =
      static_cast<double>(window.held()) / static_cast<double>(credit + window.held());
  if (window.crowded_until != MonoTime{}) window.order.taken += 1;
  window.free = true;
  takers_.at(window.ready_set->number).free.emplace(window.order, &window);
}

void Dispatcher::changed(Window& window) {
  const auto mark = [this](Window& one) {
    if (!std::exchange(one.changed, true)) changed_.push_back(one.key);
  };
  if (!window.consumer->kept) return mark(window);
  for (Window* each : window.consumer->windows) mark(*each);  // They share their room.
}

std::uint64_t Dispatcher::offered(const Window& window) const {
  return window.ready_set != nullptr ? std::min(queues_.offered(*window.ready_set), window.room())
                                     : 0;
}

// Under a limit or a rate, few jobs are offered at a time. If another queue has the consumer's
// spare credit, each quick job would wait a round trip for credit. So the window asks early.
std::uint64_t Dispatcher::wanted(const Window& window) const {
  const Queue& queue = *window.queue;
  const bool held_back = is_limited(queue) || queue.spec.interval != Nanos{};
  const bool runs_short = window.sender.credit() <= window.leaving + window.held() + 1;
  if (!held_back || !runs_short || !window.is_quick() || window.ready_set == nullptr ||
      window.share->held == 0)
    return offered(window);
  return std::max(offered(window),
                  std::min({queue.waiting, window.room(), 2 * window.held() + kCreditAhead}));
}

void Dispatcher::ask(Window& window) {
  window.sender.set_want(offered(window));
  window.sender.on_alive();
  changed(window);
}

void Dispatcher::seek(Window& window, bool sought) {
  if (std::exchange(window.sought, sought) != sought) changed(window);
}

std::set<QueueNumber> Dispatcher::list_changed() {
  std::set<QueueNumber> queues;
  for (const auto& key : changed_) {
    if (Window* window = find(key)) list(*window);
    queues.insert(key.queue);
  }
  return queues;
}

Window* Dispatcher::best(const Lane& lane) {
  Window* best = nullptr;
  for (const ReadySet* ready_set : lane.lane_set.ready_sets) {
    if (ready_set->closed) continue;
    const auto& free = takers_.at(ready_set->number).free;
    if (!free.empty() && (best == nullptr || free.begin()->first < best->order))
      best = free.begin()->second;
  }
  return best;
}

// Returns the next in the serving order of the windows that are not reserved and have a free slot, or
// else `reserved`. Returns null while no such window has given credit yet.
Window* Dispatcher::instead_of(Window& reserved, const ReadySet& ready_set, const Lane& lane) {
  Window* next = nullptr;
  bool expects_credit = false;
  for (const ReadySet* each : lane.lane_set.ready_sets) {
    if (each->closed) continue;
    Takers& takers = takers_.at(each->number);
    for (const auto& [key, window] : takers.windows) {
      if (window->is_reserved || window->held() >= window->slots || !window->in_service() ||
          window->crowded_until != MonoTime{} || window->consumer->held() >= window->slots ||
          window->room() == 0)
        continue;
      if (!window->free) {
        expects_credit = true;
        ask_idle(takers);
      } else if (next == nullptr || window->order < next->order) {
        next = window;
      }
    }
  }
  if (next != nullptr) return next;
  const bool waits = expects_credit && takers_.at(ready_set.number).deferrals < kMostDeferrals;
  return waits ? nullptr : &reserved;
}

// Asks even if other windows have room for all jobs, or else a new consumer would stay idle.
void Dispatcher::ask_idle(Takers& takers) {
  for (const auto& key : std::exchange(takers.idle, {})) {
    Window& window = windows_.at(key);
    window.passed_over = true;
    changed(window);
  }
}

bool Dispatcher::has_credit_to_spare(const Lane& lane) {
  for (const ReadySet* ready_set : lane.lane_set.ready_sets) {
    if (!ready_set->closed) ask_idle(takers_.at(ready_set->number));
  }
  return lane.offered == 0 && best(lane) != nullptr;
}

void Dispatcher::resume() { due_.merge(std::exchange(stalled_, {})); }

void Dispatcher::served(Window& window) {
  unlist(window);
  window.order.served = ++servings_;
  list(window);
  changed(window);
  if (window.consumer->kept) {
    for (Window* other : window.consumer->windows) list(*other);
  }
  if (window.share->held < window.share->most) return;
  for (Window* other : window.share->windows) unlist(*other);
}

void Dispatcher::serve(const std::function<Window*(ReadySet&, Lane&, Window&)>& give) {
  const auto grown = queues_.take_grown();
  for (const auto ready_set : grown) {
    const auto at = takers_.find(ready_set);
    if (at != takers_.end() && queues_.offered(*queues_.ready_set(ready_set)) > 0)
      ask_idle(at->second);
    due_.insert(ready_set);
  }
  for (const auto& key : changed_) {
    Window* window = find(key);
    if (window != nullptr) list(*window);
    if (window != nullptr && window->free) due_.insert(window->ready_set->number);
  }
  using Head = std::pair<Rank, ReadySetNumber>;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  const auto can_serve = [&](const ReadySet* ready_set) {
    return ready_set != nullptr && queues_.offered(*ready_set) > 0 &&
           !takers_.at(ready_set->number).free.empty();
  };
  const auto line_up = [&](const ReadySet* ready_set) {
    if (can_serve(ready_set)) heads.emplace(ready_set->ready.begin()->first, ready_set->number);
  };
  for (const auto ready_set : std::exchange(due_, {})) line_up(queues_.ready_set(ready_set));
  for (std::size_t given = 0; !heads.empty() && given < kServedAtOnce;) {
    const auto [rank, number] = heads.top();
    heads.pop();
    ReadySet* ready_set = queues_.ready_set(number);
    if (can_serve(ready_set) &&
        ready_set->ready.begin()->first == rank) {  // Else another ready set has taken the job.
      Lane& lane = Queues::next(*ready_set);
      Window* window = best(lane);
      if (window->is_reserved) window = instead_of(*window, *ready_set, lane);
      if (window == nullptr) {
        deferred_.insert(number);
        continue;
      }
      window = give(*ready_set, lane, *window);
      if (window == nullptr) {
        stalled_.insert(number);
        continue;
      }
      ++given;
      ++ready_set->starts;
      served(*window);
      if (!window->is_reserved && ready_set->ready.empty()) takers_.at(number).deferrals = 0;
    }
    line_up(ready_set);
  }
  for (; !heads.empty(); heads.pop()) due_.insert(heads.top().second);
  for (const auto number : grown) {
    if (const ReadySet* ready_set = queues_.ready_set(number)) notice_urgent(*ready_set);
  }
}

void Dispatcher::speak(Turn& turn, Window& window) {
  const bool moves =
      window.leaving == window.recorded.size() || turn.mono - window.left < kLeavesWithin;
  const bool passed_over =
      std::exchange(window.passed_over, false) && window.credit() == 0 && window.room() > 0;
  const bool borrows = std::exchange(window.borrows, false) ||
                       (window.sought && window.ready_set != nullptr && window.room() > 0);
  // The next job may be waiting for the disk too. A window that loses its credit asks again.
  const bool hoards_credit = window.free && turn.mono - kLeavesWithin >= window.left &&
                             stalled_.contains(window.ready_set->number);
  const auto new_jobs = moves && !hoards_credit ? wanted(window) : 0;
  window.sender.set_want(std::max<std::uint64_t>(new_jobs + window.recorded.size(),
                                                 (passed_over || borrows) && moves));
  // Credit that this owner cannot use would be missing for other owners.
  if (window.reach.data_blocked())
    window.sender.set_want(window.ready_set != nullptr && window.reach.needs_probe() ? 1 : 0);
  const auto credit = window.sender.credit();
  const auto outgoing = window.sender.collect(moves ? window.leaving : 0);
  if (outgoing.announce) {
    send_of_window(turn, window, wire::Lane::kControl, wire::Kind::kAnnounce, *outgoing.announce);
  }
  if (outgoing.mark)
    send_of_window(turn, window, wire::Lane::kData, wire::Kind::kMark, *outgoing.mark);
  if (window.sender.credit() != credit) list(window);
}

void Dispatcher::end_turn(Turn& turn) {
  balance_due_ |= surplus_ && !changed_.empty() && windows_.size() > 1;
  balance(turn);
  for (const auto& key : changed_) {
    Window* window = find(key);
    if (window == nullptr || !std::exchange(window->changed, false)) continue;
    if (window->ready_set == nullptr && window->held() == 0 &&
        turn.mono - window->heard >= kGoneAfter && window->sender.period_needed()) {
      erase(*window);
      continue;
    }
    speak(turn, *window);
    tell_urgent(turn, *window);
    const WindowSender& sender = window->sender;
    surplus_ |= sender.flights() > window->slots;
    if (window->needs_period()) next_period_ = std::min(next_period_, turn.mono + kWindowPeriod);
    if (sender.credit() > 0) continue;  // A retired window would be asked for its credit forever.
    if (window->ready_set != nullptr) {
      if (sender.want() == 0) takers_.at(window->ready_set->number).idle.insert(key);
    } else if (window->leaving == 0 && sender.flights() == 0 && !sender.period_needed()) {
      erase(*window);
    }
  }
  changed_.clear();
  if (!deferred_.empty()) next_period_ = std::min(next_period_, turn.mono + kWindowPeriod);
}

bool Dispatcher::tick(Turn& turn) {
  const auto now = turn.mono;
  if (next_period_ > now) return false;
  next_period_ = kNever;
  balance_due_ = windows_.size() > 1;
  for (const auto number : std::exchange(deferred_, {})) {
    const auto takers = takers_.find(number);
    if (takers == takers_.end() || queues_.ready_set(number)->ready.empty()) continue;
    ++takers->second.deferrals;
    due_.insert(number);
  }
  for (auto& [key, window] : windows_) {
    if (window.crowded_until != MonoTime{} && window.crowded_until <= now) {
      window.crowded_until = {};
      changed(window);
    }
    if (!window.needs_period()) continue;
    if (window.repeats > 0) recall_again(turn, window);
    window.sender.on_period();
    changed(window);
  }
  return true;
}

}  // namespace headrace::job
