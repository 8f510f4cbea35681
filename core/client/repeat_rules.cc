#include "core/client/repeat_rules.h"

namespace headrace::client {
namespace {

// Whether the call concerns the state of the node that got it, rather than an owner's jobs.
bool stays_at_its_node(const call::Any& call) {
  if (call::action_of(call) == call::Action::kManageDaemon) return true;
  if (std::holds_alternative<call::ChangeOutbox>(call)) return true;
  return call::changes(call) &&
         std::visit([](const auto& which) { return which.kServer == call::Server::kNode; }, call);
}

void fail_sent(CallTable& calls, bool online, const std::function<bool(const OpenCall&)>& which,
               const std::string& why, Completions& out) {
  calls.fail_if(
      [&](std::uint64_t, const OpenCall& call) {
        return call.sent && which(call) ? std::optional(call.error(online, why)) : std::nullopt;
      },
      out);
}

void fail_for_other_owner(CallTable& calls, const CurrentNode& node, const std::string& previous,
                          const Greeting& next, Completions& out) {
  const auto why = previous == node.endpoint()
                       ? "another node has taken over " + previous
                       : "the node at " + previous + " does not answer any more, and the node at " +
                             node.endpoint() + " stores its jobs elsewhere";
  if (node.rule.fit(next) == OwnerRule::Fit::kRefused) {
    // These calls are not repeated at this node, so they can wait for a node with their owner.
    for (auto& [number, call] : calls) call.parked = call.sent && needs_owner(call.request.call);
  }
  const auto could_happen_twice = [&](const OpenCall& open) {
    const call::Any& call = open.request.call;
    const bool same_owner = !next.owner.is_zero() && open.owner == next.owner;
    return call::changes(call) && !open.parked && (!same_owner || stays_at_its_node(call));
  };
  fail_sent(calls, node.online, could_happen_twice, why, out);
}

// The node may have restarted. It knows its own store, but not what an earlier owner has got.
void follow_restart(CallTable& calls, const CurrentNode& node, const Greeting& next,
                    Completions& out) {
  const auto went_to_other_node = [&](const OpenCall& call) {
    return call.sent && call::changes(call.request.call) && !call.parked && !call.owner.is_zero() &&
           call.owner != next.id;
  };
  if (!next.owner.is_zero()) {
    const auto went_elsewhere = [&](const OpenCall& call) {
      return went_to_other_node(call) && call.owner != next.owner;
    };
    fail_sent(calls, node.online, went_elsewhere,
              "node " + next.name + " has restarted with another owner", out);
  }
  if (next.incarnation == node.greeting.incarnation) return;
  if (may_find_owner(next)) {
    // The node would hold a repeat, and then pass it on to whichever owner it meets first.
    for (auto& [number, call] : calls)
      call.parked |= needs_owner(call.request.call) && went_to_other_node(call);
  }
  if (may_find_owner(node.greeting)) {
    const auto has_unknown_owner = [](const OpenCall& call) {
      const call::Any& sent = call.request.call;
      return call::changes(sent) && needs_owner(sent) && call.owner.is_zero();
    };
    fail_sent(calls, node.online, has_unknown_owner,
              "node " + next.name + " has restarted before it named its owner", out);
  }
}

}  // namespace

void fail_unrepeatable(CallTable& calls, const std::string& why, Completions& out) {
  const auto is_unrepeatable = [](const OpenCall& call) { return !call.request.repeatable(); };
  fail_sent(calls, false, is_unrepeatable, why, out);
}

void leave_node(CallTable& calls, const CurrentNode& node, const Greeting& next, Completions& out) {
  const auto why = "the node at " + node.endpoint() + " does not answer any more";
  fail_unrepeatable(calls, why, out);
  const auto stays = [](const OpenCall& call) { return stays_at_its_node(call.request.call); };
  if (next.id != node.greeting.id) fail_sent(calls, false, stays, why, out);
  for (auto& [number, call] : calls) call.wait_cause.clear();
}

void change_node(CallTable& calls, const CurrentNode& node, const std::string& previous,
                 const Greeting& next, Completions& out) {
  if (next.id != node.greeting.id) {
    fail_for_other_owner(calls, node, previous, next, out);
    for (auto& [number, call] : calls) call.left_at_other_node = call.sent;
  } else {
    follow_restart(calls, node, next, out);
    // A restarted node reads nothing from its earlier connections.
    const bool has_restarted = next.incarnation != node.greeting.incarnation;
    for (auto& [number, call] : calls) call.left_in_connection &= !has_restarted;
  }
}

// A node that knew no owner has held its calls back. Calls that another owner may have got keep
// that owner.
void learn_owner(CallTable& calls, const CurrentNode& node, const Greeting& greeting) {
  if (greeting.owner == node.greeting.owner) return;
  for (auto& [number, call] : calls) {
    if (call.sent && !call.parked && call.owner.is_zero()) call.owner = greeting.owner;
  }
}

void release_parked(CallTable& calls, const Greeting& greeting, bool online, Completions& out) {
  const auto went_elsewhere = [&](const OpenCall& call) {
    return call.parked && call.owner != greeting.owner;
  };
  fail_sent(
      calls, online, went_elsewhere,
      "the client has lost its node, and node " + greeting.name + " stores its jobs elsewhere",
      out);
  for (auto& [number, call] : calls) call.parked = false;
  calls.adds().start_over();
}

}  // namespace headrace::client
