#include "core/engine/succession/order_waits.h"

#include <algorithm>

namespace headrace {
namespace {

constexpr Millis kReviewWaitsEvery{200};
constexpr Millis kNextBatchWithin{500};
constexpr Millis kDeadlockAfter{
    2'000};  // A shorter circle of waits can consist of outdated records.

bool wait_for_one_group(const OrderWait& one, const OrderWait& other) {
  return std::ranges::any_of(one.queues, [&](const std::string& queue) {
    if (std::ranges::count(other.queues, queue) == 0) return false;
    const auto first = one.groups_of(queue), second = other.groups_of(queue);
    const auto is_common = [&](auto group) { return std::ranges::binary_search(*second, group); };
    return !first || !second || std::ranges::any_of(*first, is_common);
  });
}

}  // namespace

// --- Beginning a wait.

Result<void> OrderWaits::begin(const NodeId& owner, Stage stage) {
  if (is_void(self_, where_.successor(owner))) return {};
  return where_.set_wait({self_, owner, stage});
}

void OrderWaits::begin_or_warn(Turn& turn, const NodeId& owner) {
  if (const auto begun = begin(owner, Stage::kAllQueues); !begun)
    warn_of_overtaking(turn, "the wait cannot be recorded: " + begun.error().message);
}

// Jobs that go ahead at `to` would pass the jobs that an earlier hand-over has taken there.
bool OrderWaits::may_cross(const job::QueueSpec& queue, const NodeId& to) const {
  return awaits(to, queue) && std::ranges::any_of(where_.waits(), [&](const OrderWait& wait) {
           return where_.successor(wait.at) == to && where_.successor(wait.owner) == self_ &&
                  wait.covers(queue);
         });
}

bool OrderWaits::prepare_sending(Turn& turn, const job::QueueSpec& queue, const NodeId& to) {
  const bool is_first = prepared_.emplace(to, queue.name).second;
  const auto go_on_with_warning = [&](const std::string& why) {
    if (is_first) warn_of_overtaking(turn, why);
    return true;
  };
  if (is_void(self_, to)) return go_on_with_warning("one of the two nodes was forgotten");
  if (is_first && may_cross(queue, to))
    warn_of_overtaking(turn, "this node and node " + where_.name_of(to) + " wait for each other");
  const auto known = extend_wait(turn, to, {queue.name});
  return known ? *known
               : go_on_with_warning("the wait cannot be recorded: " + known.error().message);
}

// Returns whether `to` has the record. Until then, `to` may overwrite the record with a release.
Result<bool> OrderWaits::extend_wait(const Now& now, const NodeId& to,
                                     const std::vector<std::string>& queues) {
  prepared_at_[to] = now.mono;
  OrderWait wait = where_.find_wait(self_, to).value_or(
      OrderWait{.at = self_, .owner = to, .only_listed = true});
  wait.only_listed |= std::exchange(wait.stage, Stage::kSending) == Stage::kListedQueues;
  // The next jobs may belong to any group, so the release of single groups no longer holds.
  wait.groups.clear();
  wait.moved_to = {};
  for (const std::string& queue : queues) {
    if (std::ranges::count(wait.queues, queue) == 0) wait.queues.push_back(queue);
  }
  return where_.set_wait(wait).map(
      [&] { return settings_.share_with(now.mono, to, where_.version_of(wait)); });
}

// --- Questions.

std::optional<OrderWaits::Stage> OrderWaits::stage(const NodeId& at, const NodeId& owner) const {
  const auto watch = watches_.find({at, owner});
  return watch != watches_.end() ? std::optional(watch->second.stage) : std::nullopt;
}

bool OrderWaits::is_awaited_by_other_than(const NodeId& node) const {
  return std::ranges::any_of(watches_, [&](const auto& one) {
    const NodeId at = where_.successor(one.first.first);
    return at != self_ && at != node;
  });
}

// A store may begin to wait for its set in the middle of the set's hand-over. The later batches
// must not go ahead of the earlier ones.
bool OrderWaits::awaits(const NodeId& sender, const job::QueueSpec& queue) const {
  return std::ranges::any_of(own_, [&](const OrderWait& wait) {
    return where_.successor(wait.owner) == sender && wait.covers(queue) &&
           (wait.only_listed || !where_.is_set(sender));
  });
}

NodeId OrderWaits::overtaken(const job::Queue& queue, const NodeId& to) const {
  for (const OrderWait& wait : own_) {
    const NodeId owner = where_.successor(wait.owner);
    if (owner == to || !wait.covers(queue.spec)) continue;
    const auto groups = wait.groups_of(queue.spec.name);
    const auto is_awaited = [&](const auto& group) {
      return std::ranges::binary_search(*groups, job::hash_of_key(group->name()));
    };
    if (!groups || std::ranges::any_of(queue.groups, is_awaited)) return owner;
  }
  return {};
}

NodeId OrderWaits::precedes(const NodeId& heir) const {
  for (const auto& [nodes, watch] : watches_) {
    if (nodes.first != self_) continue;
    const bool sends_back = watch.stage != Stage::kSending && where_.used_by(heir) == self_;
    if (nodes.second != heir || sends_back) return nodes.second;
  }
  return {};
}

// Both IDs are results of successor().
bool OrderWaits::is_void(const NodeId& at, const NodeId& owner) const {
  return at == owner || where_.is_retired(at) || where_.is_retired(owner);
}

// A record that cannot be written now is written at a later review.
MonoTime OrderWaits::plan(Turn& turn, const Conditions& conditions) {
  auto before = std::exchange(watches_, {});
  own_.clear();
  if (conditions.may_write && !conditions.dissolves) follow_moved_jobs(turn, conditions.used_owner);
  std::vector<OrderWait> of_others;
  for (OrderWait& wait : where_.waits()) {
    const NodeId at = where_.successor(wait.at), owner = where_.successor(wait.owner);
    if (at != self_ && owner != self_) continue;
    if (is_void(at, owner)) {
      const bool has_waited = at == self_ && before.contains({wait.at, wait.owner});
      if (has_waited && owner != self_ && !where_.is_retired(self_)) {
        warn_of_overtaking(turn, "node " + where_.name_of(owner) + " was forgotten");
      }
      if (conditions.may_write) static_cast<void>(where_.end_wait(wait));
      continue;
    }
    Watch& watch = watches_[{wait.at, wait.owner}] = std::move(before[{wait.at, wait.owner}]);
    watch.stage = wait.stage;
    if (at == self_) {
      review_own(turn, std::move(wait), watch, conditions);
    } else if (wait.stage != Stage::kSending && conditions.may_write && !conditions.dissolves) {
      of_others.push_back(std::move(wait));
    }
  }
  for (const OrderWait& wait : of_others) release(turn, wait, watches_.at({wait.at, wait.owner}));
  return own_.empty() && of_others.empty() ? kNever : turn.mono + kReviewWaitsEvery;
}

// --- The waits of this node.

// An owner that gets this node's later jobs, such as the successor of a set, keeps those jobs behind
// the moved jobs itself.
void OrderWaits::follow_moved_jobs(const Now& now, const NodeId& used_owner) {
  for (const OrderWait& wait : where_.waits()) {
    if (wait.moved_to.is_zero() || where_.successor(wait.at) != self_ || wait.owner == used_owner)
      continue;
    const NodeId to = where_.successor(wait.moved_to);
    if (to == where_.successor(wait.owner) || is_void(self_, to)) continue;
    if (extend_wait(now, to, wait.queues).value_or(false)) static_cast<void>(where_.end_wait(wait));
  }
}

void OrderWaits::review_own(Turn& turn, OrderWait wait, Watch& watch,
                            const Conditions& conditions) {
  // The awaited owner can bring an ended wait back, because that owner also writes the record.
  if (has_passed_to_set(wait, conditions.used_owner)) {
    if (!conditions.may_write || !where_.end_wait(wait)) own_.push_back(std::move(wait));
    return;
  }
  if (const auto why = why_hopeless(turn, wait, watch, conditions); !why.empty()) {
    if (!std::exchange(watch.has_warned, true)) warn_of_overtaking(turn, why);
    if (conditions.may_write) static_cast<void>(where_.end_wait(wait));
    return;
  }
  // The other owner may end the wait once it leaves kSending, so no further batch may be due by
  // then.
  const auto prepared = prepared_at_.find(wait.owner);
  const bool sends_soon =
      prepared != prepared_at_.end() &&
      turn.mono <=
          prepared->second + (owner_.counts().unfinished > 0 ? kNextBatchWithin : Millis{0});
  if (wait.stage == Stage::kSending && conditions.may_write && !conditions.dissolves &&
      !sends_soon && !conditions.is_sending_to(wait.owner)) {
    watch.stage = wait.stage = Stage::kAllQueues;
    static_cast<void>(where_.set_wait(wait));
  }
  own_.push_back(std::move(wait));
}

// Returns "" if waiting can keep the order.
std::string OrderWaits::why_hopeless(const Now& now, const OrderWait& wait, Watch& watch,
                                     const Conditions& conditions) const {
  const NodeId owner = where_.successor(wait.owner), &used_owner = conditions.used_owner;
  // The wait follows jobs that have moved on, but only once their new owner has the record.
  const NodeId holder = wait.moved_to.is_zero() ? owner : where_.successor(wait.moved_to);
  const NodeId receiver = where_.successor(used_owner);
  // After a failed dissolution, the set waits for its successor too, and so keeps the order.
  const bool set_waits_too = where_.is_set(receiver) && where_.find_wait(receiver, owner);
  if (!used_owner.is_zero() && receiver != owner && receiver != holder && !set_waits_too &&
      !(conditions.is_owed && may_pass_to_set(wait, used_owner)))
    return "this node now stores its jobs at " + where_.name_of(used_owner);
  for (const std::string& name : wait.queues) {
    const job::QueueSpec* queue = owner_.queues().find(name);
    if (queue != nullptr && queue->cluster && where_.home(name).node == self_)
      return "queue " + name + " has moved here before the jobs that this node has handed over";
  }
  // Each circle has a node whose ID is lower than the next node's, and that node gives way.
  const bool gives_way = self_ < owner && is_circular(wait, conditions.is_owed);
  watch.circular_since = gives_way ? std::min(watch.circular_since, now.mono) : kNever;
  if (gives_way && now.mono >= watch.circular_since + kDeadlockAfter)
    return "this node and node " + where_.name_of(owner) + " would wait for each other";
  return "";
}

// This node's jobs go ahead at the set, so they would overtake jobs that arrive in the ordinary way.
bool OrderWaits::may_pass_to_set(const OrderWait& wait, const NodeId& set) const {
  const auto is_cluster_queue = [&](const std::string& name) {
    const job::QueueSpec* queue = owner_.queues().find(name);
    return queue != nullptr && queue->cluster;
  };
  const NodeId owner = where_.successor(wait.owner);
  return std::ranges::none_of(wait.queues, is_cluster_queue) &&
         (where_.used_by(owner) != set || where_.find_owed_work(owner, set) ||
          std::ranges::count(where_.hosts_of(set), owner) > 0);
}

bool OrderWaits::has_passed_to_set(const OrderWait& wait, const NodeId& set) const {
  const NodeId owner = where_.successor(wait.owner);
  if (!where_.find_owed_work(self_, set) || owner == set || wait.stage == Stage::kSending ||
      !may_pass_to_set(wait, set))
    return false;
  if (where_.find_wait(set, owner)) return true;
  const auto work = where_.find_owed_work(owner, set);
  const auto is_awaited = [&](const std::string& name) {
    const job::QueueSpec* queue = owner_.queues().find(name);
    return queue == nullptr || wait.covers(*queue);
  };
  return work && work->state != OwedWork::State::kKeptElsewhere &&
         std::ranges::none_of(work->queues, is_awaited);
}

// The jobs of a queue leave a host together, so a circle of hosts needs no common group.
bool OrderWaits::is_circular(const OrderWait& wait, bool of_any_group) const {
  if (wait.stage != Stage::kListedQueues) return false;
  auto waits = where_.waits();
  std::erase_if(waits, [&](const OrderWait& other) {
    if (other.stage != Stage::kListedQueues) return true;
    return of_any_group ? where_.is_set(other.at) || where_.is_set(other.owner)
                        : !wait_for_one_group(wait, other);
  });
  std::set<NodeId> reached{where_.successor(wait.owner)};
  for (std::size_t known = 0; std::exchange(known, reached.size()) != reached.size();) {
    for (const OrderWait& other : waits) {
      if (reached.contains(where_.successor(other.at)))
        reached.insert(where_.successor(other.owner));
    }
  }
  return reached.contains(self_);
}

// --- The waits of other nodes.

// Returns the groups with unfinished jobs that the wait covers, or nothing if all groups must wait.
// Adds the nodes that have such jobs to `holders`.
std::optional<OrderWait::Hashes> OrderWaits::open_groups(const OrderWait& wait,
                                                         const job::Queue& queue,
                                                         const Bounds& below,
                                                         std::set<NodeId>& holders) const {
  const std::string& name = queue.spec.name;
  auto groups = owner_.exporter().groups_with_jobs_below(
      queue, below.contains(name) ? below.at(name) : opened_at_, OrderWait::kMostGroups + 1);
  if (!groups.empty()) holders.insert(self_);
  bool is_known = true;
  for (const OrderWait& onward : own_) {
    if (where_.successor(onward.owner) == where_.successor(wait.at) || !onward.covers(queue.spec))
      continue;
    const auto away = onward.groups_of(name);
    holders.insert(onward.stage == Stage::kSending ? self_ : onward.owner);
    is_known &= away.has_value();
    if (away) groups.insert(away->begin(), away->end());
  }
  return is_known ? OrderWait::Hashes(groups.begin(), groups.end()) : wait.groups_of(name);
}

void OrderWaits::release(Turn& turn, const OrderWait& wait, Watch& watch) {
  const Bounds& below = watch.below && wait.stage == Stage::kListedQueues
                            ? *watch.below
                            : watch.below.emplace(arrived_below_);
  OrderWait rest{wait.at, wait.owner, Stage::kListedQueues, {}, wait.only_listed};
  std::size_t room = OrderWait::kMostGroups, failing_room = OrderWait::kMostFailing;
  auto inspector = owner_.inspector(turn);
  std::set<NodeId> holders;
  for (const auto& [name, spec] : owner_.queues().all()) {
    if (!wait.covers(spec)) continue;
    const job::Queue& queue = owner_.queue(spec);
    auto groups = open_groups(wait, queue, below, holders);
    if (groups && groups->empty()) continue;
    // The awaited job may be one of those that this wait holds back, which would be a deadlock.
    if (owner_.exporter().awaits_absent_job(queue)) {
      if (!std::exchange(watch.has_warned, true))
        warn_of_overtaking(turn, "a job of queue " + name + " waits for a job at another node");
      continue;
    }
    rest.queues.push_back(name);
    // A queue without a list waits as a whole, which is safe. A shortened list would release too
    // much.
    if (!groups || groups->size() > room) continue;
    room -= groups->size();
    OrderWait::Hashes failing;
    std::ranges::set_intersection(*groups, inspector.failing_groups(queue),
                                  std::back_inserter(failing));
    failing.resize(std::min(failing.size(), failing_room));
    failing_room -= failing.size();
    rest.groups.push_back({name, std::move(*groups), std::move(failing)});
  }
  if (holders.size() == 1 && !holders.contains(self_)) rest.moved_to = *holders.begin();
  // Each store gets each version of the record, so a long list of groups changes rarely.
  const bool is_urgent = std::tie(wait.stage, wait.queues, wait.moved_to) !=
                         std::tie(rest.stage, rest.queues, rest.moved_to);
  if (!is_urgent && turn.mono < watch.written_at + Micros{500} * (OrderWait::kMostGroups - room))
    return;
  watch.written_at = turn.mono;
  static_cast<void>(rest.queues.empty() ? where_.end_wait(rest) : where_.set_wait(rest));
}

}  // namespace headrace
