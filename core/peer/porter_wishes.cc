// Porter: queues that are to move, and a node that is to leave.
#include "core/base/utf8.h"
#include "core/peer/porter.h"

namespace headrace {

// To one that gets the scope of the cluster. If it has had it before, a home that is there stays.
Result<void> Porter::give_home(const std::string& queue) {
  const Home home = where().home(queue);
  if (where().is_there(home.node)) return {};
  return parts_.where.set_home(
      queue, {.node = self_, .forces = home.node.is_zero() ? 0 : home.forces + 1});
}

Result<Headway> Porter::move(const call::MoveQueue& call) {
  const job::QueueSpec* queue = parts_.owner.queues().find(call.name);
  if (queue == nullptr) return fail(job::no_such_queue(call.name));
  if (!queue->cluster) {
    return fail(Code::kInvalid,
                "queue " + call.name + " has no home to move: set its scope to cluster");
  }
  Home home = where().home(call.name);
  const bool arrived = home.node == call.to && home.next.is_zero();
  const bool begins = home.node == self_ && home.next.is_zero() && !home.waits;
  if (!arrived && (call.force || begins)) {
    if (call.to == self_ ? leaving_.has_value() : !where().may_inherit(call.to)) {
      return Headway{"node " + where().name_of(call.to) + " is away, leaves, or runs release 0.1",
                     self_};
    }
    const auto type = queue->shape.type;
    const bool limited = type == job::QueueType::kOrdered || type == job::QueueType::kKeyed ||
                         queue->shape.per_key != 0 || queue->concurrency != job::kNoLimit;
    home = call.force ? Home{.node = call.to,
                             .forces = home.forces + 1,
                             .waits = limited && !home.node.is_zero() && home.node != call.to}
                      : Home{.node = self_, .next = call.to, .forces = home.forces};
    if (auto set = parts_.where.set_home(call.name, home); !set) return fail(set.error());
  }
  if (home.node == call.to && home.node == self_ && home.next.is_zero()) return Headway{{}, self_};
  const auto& halted = parts_.owner.queue(*queue).halted;
  return Headway{halted.empty() ? "its move begins" : halted, home.node};
}

Result<Headway> Porter::hand_over(Turn& turn, const call::HandOver& call) {
  reconsider();
  if (call.step == call::HandOver::Step::kStay) {
    const auto was = std::exchange(leaving_, {});
    if (was && !was->heir.is_zero()) static_cast<void>(parts_.where.set_heir(was->heir, false));
    return Headway{};
  }
  if (!leaving_) {
    leaving_.emplace(Leaving{});
    handed_over_ = 0;
  }
  return leave_on(turn, call).map([&](const std::string& awaited) {
    return Headway{fit_text(awaited, limits::kErrorBytes), leaving_->heir,
                   awaited.empty() ? std::exchange(handed_over_, 0) : handed_over_};
  });
}

// The next step, and what the one behind it waits for.
Result<std::string> Porter::leave_on(Turn& turn, const call::HandOver& call) {
  SharedSettings& settings = parts_.settings;
  if (settings.has_retired_itself(self_))
    return settings.tell_retirement(turn.mono) ? "" : "no other node has heard that it retires";
  if (parts_.relay.conditions().held) return "it is held, as its data directory may be a copy";
  Leaving& leaving = *leaving_;
  const bool presses = call.step == call::HandOver::Step::kPress;
  auto left = what_is_left();
  if (left.empty() && !call.retire && leaving.heir.is_zero()) return "";
  if (!parts_.relay.conditions().view) return "it has not met another node with a store";
  if (!where().may_inherit(leaving.heir)) {
    leaving = {where().find_heir(call.heir)};
    if (leaving.heir.is_zero()) {
      auto none = "no other node with a store" +
                  (call.heir.empty() ? "" : " by the name or id " + shown(call.heir)) +
                  " is there, and stays";
      if (presses) return fail(Code::kUnreachable, std::move(none));
      return none;
    }
    if (auto set = parts_.where.set_heir(leaving.heir, true); !set) return fail(set.error());
    leaving.records = settings.table().top();
  }
  // The heir needs the queues before their jobs, and in the end all that only this node may know.
  if (left.empty() && call.retire) left = events_left(turn);
  if (!std::exchange(leaving.emptied, left.empty()) && left.empty())
    leaving.records = settings.table().top();
  if (!settings.share_with(turn.mono, leaving.heir, leaving.records))
    return "node " + where().name_of(leaving.heir) + " lacks some shared records";
  leaving.begun = true;
  if (presses) parts_.owner.revoke_runs(turn);
  if (!left.empty() || !call.retire) return left;
  return parts_.where.retire(leaving.heir, parts_.relay.receipts()).map([] {
    return std::string("it retires");
  });
}

std::string Porter::what_is_left() const {
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    const job::Queue& queue = parts_.owner.queue(spec);
    const Home home = spec.cluster ? where().home(name) : Home{};
    const bool homes = home.node == self_ || (home.next == self_ && where().is_there(home.node));
    if (queue.unfinished == 0 && !homes) continue;
    return "queue " + name + " has " + std::to_string(queue.unfinished) + " jobs here, of which " +
           std::to_string(queue.running) + " run" +
           (queue.halted.empty() ? "" : ": " + queue.halted);
  }
  return {};
}

std::string Porter::events_left(const Now& now) const {
  const auto outbox = parts_.relay.info(now.mono);
  for (const auto& one : outbox.destinations) {
    if (one.pending + one.dead == 0) continue;
    return std::to_string(one.pending + one.dead) + " durable events are kept for " + one.label() +
           (one.why.empty() ? "" : " (" + one.why + ")") + "; `headrace outbox " +
           (one.pending > 0 ? "drop" : "discard") + "` gives them up";
  }
  return outbox.unrouted > 0 ? "durable events are not routed yet" : "";
}

}  // namespace headrace
