#include "core/job/dispatcher.h"

#include <algorithm>
#include <queue>
#include <utility>

#include "core/flow/period.h"
#include "headrace/limits.h"

namespace headrace::job {
namespace {

constexpr std::size_t kServedAtOnce = 4096;  // so that no turn grows long
// For a disk that takes longer no other owner is to wait: then places that are asked back go.
constexpr Millis kLeavesWithin{50};

}  // namespace

std::uint64_t Window::credit() const {
  return open() && bytes < limits::kWindowBytes && sender.credit() > leaving
             ? sender.credit() - leaving
             : 0;
}

void Dispatcher::open(Window window, const TopicPattern& topics) {
  window.feed = &queues_.open_feed(window.key.queue, topics);
  window.order.served = ++servings_;
  ++takers_[window.feed->number].windows;
  const auto key = window.key;
  changed(windows_.emplace(key, std::move(window)).first->second);
}

void Dispatcher::retire(Window& window) {
  if (window.feed == nullptr) return;
  unlist(window);
  const Feed& feed = *std::exchange(window.feed, nullptr);
  changed(window);
  Takers& takers = takers_.at(feed.number);
  takers.idle.erase(window.key);
  if (--takers.windows > 0) return;
  takers_.erase(feed.number);
  queues_.close_feed(feed);
}

void Dispatcher::erase(Window& window) {
  retire(window);
  windows_.erase(WindowKey{window.key});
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
  if (std::exchange(window.free, false)) takers_.at(window.feed->number).free.erase(window.order);
}

// Puts it where its credit says.
void Dispatcher::list(Window& window) {
  unlist(window);
  const WindowSender& sender = window.sender;
  for (; !window.large.empty(); window.large.pop_front()) {
    const auto& [item, bytes] = window.large.front();
    if (item > wire::ItemId{sender.session(), sender.passed()} && sender.flies(item)) break;
    window.bytes -= bytes;
  }
  const auto credit = window.credit();
  if (credit == 0) return;
  window.order.taken =
      1 - static_cast<double>(credit) / static_cast<double>(sender.credit() + sender.flights());
  window.free = true;
  takers_.at(window.feed->number).free.emplace(window.order, &window);
}

void Dispatcher::changed(Window& window) {
  if (!std::exchange(window.changed, true)) changed_.push_back(window.key);
}

void Dispatcher::ask(Window& window) {
  window.sender.set_want(window.feed != nullptr ? window.feed->offered : 0);
  window.sender.on_alive();
  changed(window);
}

Window* Dispatcher::best(const Lane& lane) {
  Window* best = nullptr;
  for (const Feed* feed : lane.feeds) {
    const auto& free = takers_.at(feed->number).free;
    if (!free.empty() && (best == nullptr || free.begin()->first < best->order))
      best = free.begin()->second;
  }
  return best;
}

// Also where others have room for all: else a newcomer beside them would stay idle.
void Dispatcher::ask_idle(Takers& takers) {
  for (const auto& key : std::exchange(takers.idle, {})) {
    Window& window = windows_.at(key);
    window.passed_over = true;
    changed(window);
  }
}

bool Dispatcher::has_credit_to_spare(const Lane& lane) {
  for (const Feed* feed : lane.feeds) ask_idle(takers_.at(feed->number));
  return lane.offered == 0 && best(lane) != nullptr;
}

void Dispatcher::resume() { due_.merge(std::exchange(stalled_, {})); }

void Dispatcher::serve(const std::function<bool(Feed&, Lane&, Window&)>& give) {
  for (const auto feed : queues_.take_grown()) {
    if (const auto at = takers_.find(feed); at != takers_.end()) ask_idle(at->second);
    due_.insert(feed);
  }
  for (const auto& key : changed_) {
    Window* window = find(key);
    if (window != nullptr) list(*window);
    if (window != nullptr && window->free) due_.insert(window->feed->number);
  }
  using Head = std::pair<Rank, FeedNumber>;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  const auto can_serve = [&](const Feed* feed) {
    return feed != nullptr && !feed->ready.empty() && !takers_.at(feed->number).free.empty();
  };
  const auto line_up = [&](const Feed* feed) {
    if (can_serve(feed)) heads.emplace(feed->ready.begin()->first, feed->number);
  };
  for (const auto feed : std::exchange(due_, {})) line_up(queues_.feed(feed));
  for (std::size_t served = 0; !heads.empty() && served < kServedAtOnce;) {
    const auto [rank, number] = heads.top();
    heads.pop();
    Feed* feed = queues_.feed(number);
    if (can_serve(feed) && feed->ready.begin()->first == rank) {  // else it went by another feed
      Lane& lane = *feed->ready.begin()->second;
      Window& window = *best(lane);
      if (!give(*feed, lane, window)) {
        stalled_.insert(number);
        continue;
      }
      ++served;
      unlist(window);
      window.order.served = ++servings_;
      list(window);
      changed(window);
    }
    line_up(feed);
  }
  for (; !heads.empty(); heads.pop()) due_.insert(heads.top().second);
}

void Dispatcher::speak(Turn& turn, Window& window) {
  const bool moves =
      window.leaving == window.recorded.size() || turn.mono - window.left < kLeavesWithin;
  const bool passed_over = std::exchange(window.passed_over, false) && window.credit() == 0;
  const auto offered = window.feed != nullptr && moves ? window.feed->offered : 0;
  window.sender.set_want(
      std::max<std::uint64_t>(offered + window.recorded.size(), passed_over && moves));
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
  for (const auto& key : changed_) {
    Window* window = find(key);
    if (window == nullptr || !std::exchange(window->changed, false)) continue;
    speak(turn, *window);
    const WindowSender& sender = window->sender;
    if (window->needs_period()) next_period_ = std::min(next_period_, turn.mono + kWindowPeriod);
    if (sender.credit() > 0) continue;  // a retired one would be asked for it for ever
    if (window->feed != nullptr) {
      if (sender.want() == 0) takers_.at(window->feed->number).idle.insert(key);
    } else if (window->leaving == 0 && sender.flights() == 0 && !sender.period_needed()) {
      windows_.erase(key);
    }
  }
  changed_.clear();
}

bool Dispatcher::tick(MonoTime now) {
  if (next_period_ > now) return false;
  next_period_ = kNever;
  for (auto& [key, window] : windows_) {
    if (!window.needs_period()) continue;
    window.sender.on_period();
    changed(window);
  }
  return true;
}

}  // namespace headrace::job
