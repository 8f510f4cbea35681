#include "core/engine/order_waits.h"

#include <algorithm>

namespace headrace {
namespace {

constexpr Millis kReviewWaitsEvery{200};

// A cluster queue keeps its order at its home.
bool applies_to(const OrderWait& wait, const job::QueueSpec& queue) {
  return !queue.cluster && (wait.stage != OrderWait::Stage::kListedQueues ||
                            std::ranges::count(wait.queues, queue.name) > 0);
}

void warn_of_overtaking(Turn& turn, const std::string& why) {
  turn.note(
      LogCode::warning("job.order_abandoned"),
      "later jobs of a key may now overtake the jobs that came from a replica set, because " + why);
}

}  // namespace

Result<void> OrderWaits::begin(const NodeId& owner, Stage stage) {
  if (is_obsolete(self_, where_.successor(owner))) return {};
  return where_.set_wait({self_, owner, stage});
}

void OrderWaits::begin_or_warn(Turn& turn, const NodeId& owner) {
  if (const auto begun = begin(owner, Stage::kAllQueues); !begun)
    warn_of_overtaking(turn, "the wait cannot be recorded: " + begun.error().message);
}

std::optional<OrderWaits::Stage> OrderWaits::stage(const NodeId& at, const NodeId& owner) const {
  const auto watch = watches_.find({at, owner});
  return watch != watches_.end() ? std::optional(watch->second.stage) : std::nullopt;
}

NodeId OrderWaits::precedes(const NodeId& heir) const {
  for (const auto& [nodes, watch] : watches_) {
    if (nodes.first != self_) continue;
    const bool sends_back = watch.stage != Stage::kSending && where_.used_by(heir) == self_;
    if (nodes.second != heir || sends_back) return nodes.second;
  }
  return {};
}

// Two sets that are dissolved at once can each go to a host of the other.
bool OrderWaits::is_mutual(const NodeId& owner) const {
  return std::ranges::any_of(where_.waits(), [&](const OrderWait& wait) {
    return where_.successor(wait.at) == owner && where_.successor(wait.owner) == self_ &&
           wait.stage != Stage::kSending;
  });
}

// Both IDs are results of successor(). A node of release 0.3 would never end a wait.
bool OrderWaits::is_obsolete(const NodeId& at, const NodeId& owner) const {
  return at == owner || where_.is_retired(at) || where_.is_retired(owner) ||
         !where_.takes_whole_stores(at) || !where_.takes_whole_stores(owner);
}

// A record that cannot be written now is written at a later review.
MonoTime OrderWaits::plan(Turn& turn, const Conditions& conditions) {
  MonoTime next = kNever;
  auto before = std::exchange(watches_, {});
  held_.clear();
  for (OrderWait& wait : where_.waits()) {
    const NodeId at = where_.successor(wait.at), owner = where_.successor(wait.owner);
    if (at != self_ && owner != self_) continue;
    if (is_obsolete(at, owner)) {
      const bool has_waited = at == self_ && before.contains({wait.at, wait.owner});
      if (has_waited && owner != self_ && !where_.is_retired(self_)) {
        warn_of_overtaking(turn, "node " + where_.name_of(owner) +
                                     " was forgotten, or a node of release 0.3 takes part");
      }
      if (conditions.may_write) static_cast<void>(where_.end_wait(wait));
      continue;
    }
    const bool may_change = conditions.may_write && !conditions.dissolves;
    if (at == self_ && wait.stage == Stage::kSending && may_change &&
        !conditions.has_transfer_for(wait.owner)) {
      wait.stage = Stage::kAllQueues;
      static_cast<void>(where_.set_wait(wait));
    }
    Watch& watch = watches_[{wait.at, wait.owner}] = before[{wait.at, wait.owner}];
    watch.stage = wait.stage;
    next = std::min<MonoTime>(next, turn.mono + kReviewWaitsEvery);
    if (at == self_) {
      next = std::min(next, hold_queues(turn, wait, watch, conditions.may_write));
    } else if (wait.stage == Stage::kSending) {
      watch.below = 0;
    } else if (may_change) {
      release_queues(turn, wait, watch);
    }
  }
  return next;
}

MonoTime OrderWaits::hold_queues(Turn& turn, const OrderWait& wait, Watch& watch, bool may_write) {
  const NodeId owner = where_.successor(wait.owner);
  const std::string node = where_.name_of(owner);
  if (self_ < owner && wait.stage != Stage::kSending && may_write && is_mutual(owner)) {
    warn_of_overtaking(turn, "this node and node " + node + " would wait for each other");
    static_cast<void>(where_.end_wait(wait));
    return kNever;
  }
  watch.offline_since = where_.is_there(owner) ? kNever : std::min(watch.offline_since, turn.mono);
  MonoTime next = kNever;
  bool holds = false, has_lapsed = false;
  for (const auto& [name, queue] : owner_.queues().all()) {
    if (!applies_to(wait, queue)) continue;
    const MonoTime lapses = watch.offline_since == kNever
                                ? kNever
                                : watch.offline_since + job::place_is_kept_for(queue.lease);
    has_lapsed |= turn.mono >= lapses;
    if (turn.mono >= lapses) continue;
    held_[name] = node;
    holds = true;
    next = std::min(next, lapses);
  }
  if (has_lapsed && !std::exchange(watch.has_warned, true))
    warn_of_overtaking(turn, "node " + node + " has been offline for longer than a lease");
  if (!holds && may_write) static_cast<void>(where_.end_wait(wait));
  return next;
}

void OrderWaits::release_queues(Turn& turn, OrderWait wait, Watch& watch) {
  if (watch.below == 0) watch.below = owner_.next_number();
  std::vector<std::string> queues;
  for (const auto& [name, spec] : owner_.queues().all()) {
    const job::Queue& queue = owner_.queue(spec);
    if (!applies_to(wait, spec) || !owner_.exporter().has_grouped_jobs_below(queue, watch.below))
      continue;
    if (!owner_.exporter().awaits_absent_job(queue)) {
      queues.push_back(name);
    } else if (!std::exchange(watch.has_warned, true)) {
      warn_of_overtaking(turn, "a job of queue " + name + " waits for a job at another node");
    }
  }
  wait.stage = Stage::kListedQueues;
  wait.queues = std::move(queues);
  static_cast<void>(wait.queues.empty() ? where_.end_wait(wait) : where_.set_wait(wait));
}

}  // namespace headrace
