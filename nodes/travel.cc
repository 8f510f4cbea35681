// Moving a queue, and handing over a node's jobs. Each repeats its call until the work is complete.

#include "core/base/reason.h"
#include "core/base/timers/calls.h"
#include "core/call/hand_over_steps.h"
#include "core/control/owner_search.h"
#include "core/queue/queue_table.h"
#include "headrace/node.h"
#include "nodes/control/fan_out.h"
#include "nodes/control/owners.h"
#include "nodes/control/queue_risks.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/poll.h"

namespace headrace {
namespace {

constexpr Millis kHearsOfQueue{3000}, kLookAtLinkEvery{500};

Result<Headway> read_headway(const Bytes& body) {
  if (Headway headway; call::from_bytes(body, headway)) return headway;
  return fail(Code::kProtocol, "the answer cannot be read");
}

MonoTime after_or_never(std::optional<Millis> timeout) {
  return timeout ? runtime::deadline_after(runtime::mono_now(), *timeout) : kNever;
}

bool may_wait_on(MonoTime deadline) {
  return runtime::Poll(call::HandOverSteps::kAskEvery, deadline).pause();
}

// Other failures are left to the hand-over, which meets them too.
Result<void> check_hosts_no_set(const control::Line& ask) {
  const auto body = ask(call::ViewReplica{});
  call::ReplicaView view;
  if (!body || !call::from_bytes(*body, view) || view.name.empty()) return {};
  return fail(Code::kInUse, "cannot retire this node, because it hosts the replica set " +
                                view.name + "; first run `headrace replicas remove " + view.name +
                                " NODE`, or `headrace replicas dissolve " + view.name +
                                " --heir NODE` if this node is the last host");
}

Error home_cannot_be_asked(const std::string& queue, const Error& why) {
  return {
      Code::kUnreachable,
      "cannot reach the home node of queue " + queue + ": " + why.message +
          "; to move the queue without the jobs on that node, pass --force (Python: force=True)"};
}

Error has_not_moved(const std::string& queue, const Headway& headway, bool begun) {
  return {
      Code::kTimeout,
      "queue " + queue + " has not moved yet: " + headway.awaited +
          (begun
               ? ". The move continues, and the queue starts no job until the move is complete. To "
                 "undo it, run `headrace queue move " +
                     queue + " --cancel` or call cancel_move()"
               : ". This move has not begun, and nothing was changed")};
}

}  // namespace

Result<void> control::move_queue(const std::weak_ptr<CallTarget>& target, const std::string& name,
                                 const std::string& to, bool force, std::optional<Millis> timeout) {
  const auto deadline = after_or_never(timeout), heard_by = after_or_never(kHearsOfQueue);
  const control::Line ask{target, timers::kCallTimeout};
  control::FanOut nodes(ask.target, ask.timeout);
  const auto next =
      job::check_queue_name(name)
          .and_then([&] { return control::check_queue(nodes, {.queue = name}, false); })
          .and_then([&] { return control::owner_named(ask, to); });
  if (!next) return fail(next.error());
  using Step = call::MoveQueue::Step;
  for (call::MoveQueue call{*next, name, *next, force};;) {
    const auto headway = ask(call).and_then(read_headway);
    if (!headway && headway.error().code == Code::kNotFound && may_wait_on(heard_by)) continue;
    const bool is_late = !headway && headway.error().code == Code::kOutcomeUnknown;
    if (is_late && call.step == Step::kFollow && may_wait_on(deadline)) continue;
    if (!headway && headway.error().code == Code::kUnreachable && call.at != *next)
      return fail(home_cannot_be_asked(name, headway.error()));
    if (!headway) return fail(headway.error());
    if (headway->awaited.empty()) return {};
    if (headway->move == Headway::Move::kUndone)
      return fail(Code::kUnreachable, "queue " + name + " has not moved: " + headway->awaited);
    if (headway->node.is_zero() && runtime::mono_now() >= heard_by)
      return fail(Code::kNotFound, headway->awaited);
    // Once the home node has begun, a repeated call must not restart a move that was undone.
    if (headway->move == Headway::Move::kUnderWay && headway->node == call.at)
      call.step = Step::kFollow;
    if (!may_wait_on(deadline)) {
      return fail(has_not_moved(
          name, *headway, call.step == Step::kFollow || headway->move != Headway::Move::kNone));
    }
    if (!headway->node.is_zero()) call.at = headway->node;
  }
}

Result<void> Queues::move(const std::string& name, const std::string& to, bool force,
                          std::optional<Millis> timeout) {
  if (force && job::check_queue_name(name)) {
    auto needed = control::check_force_is_needed({target_, timers::kCallTimeout}, name, to);
    if (!needed && needed.error().reason != Reason::kNeedsForce) return needed;
    force = needed.has_value();
  }
  return control::move_queue(target_, name, to, force, timeout);
}

Result<bool> Queues::cancel_move(const std::string& name, std::optional<Millis> timeout) {
  if (auto good = job::check_queue_name(name); !good) return fail(good.error());
  const auto deadline = after_or_never(timeout);
  const control::Line ask{target_, timers::kCallTimeout};
  bool cancelled = false;
  for (call::MoveQueue call{.name = name, .step = call::MoveQueue::Step::kCancel};;) {
    const auto headway = ask(call).and_then(read_headway);
    if (!headway) return fail(headway.error());
    cancelled |= headway->move == Headway::Move::kUndone;
    if (headway->awaited.empty()) return cancelled;
    const bool redirected = std::exchange(call.at, headway->node).is_zero();
    if (redirected || may_wait_on(deadline)) continue;
    return fail(Code::kTimeout,
                "the move of queue " + name + " is not undone yet: " + headway->awaited +
                    (cancelled ? ". The cancellation continues, and the queue runs again afterwards"
                               : ". Nothing was changed"));
  }
}

Result<std::uint64_t> Node::hand_over(const HandOverOptions& options) {
  using Step = call::HandOver::Step;
  call::HandOverSteps steps(after_or_never(options.drain), options.timeout);
  const control::Line ask{runtime_, timers::kCallTimeout};
  const auto stay = [&](const Error& why) {
    static_cast<void>(ask(call::HandOver{Step::kStay}));
    return fail(why.code,
                "the hand-over is incomplete, and the remaining jobs stay in this node's store: " +
                    why.message +
                    ". The hand-over has ended. Transferred jobs stay with the successor node, "
                    "unless that node keeps its jobs here, and queues that were moving return to "
                    "this node");
  };
  if (options.retire) {
    if (auto free = check_hosts_no_set(ask); !free) return fail(free.error());
  }
  for (auto look_at = after_or_never(kLookAtLinkEvery);;) {
    const auto step = steps.next(runtime::mono_now());
    const auto headway =
        ask(call::HandOver{step, options.to, options.retire}).and_then(read_headway);
    if (!headway) return stay(headway.error());
    if (headway->awaited.empty()) return headway->jobs;
    if (const auto now = runtime::mono_now(); now >= look_at) {
      look_at = now + kLookAtLinkEvery;
      if (runtime_->is_sending_to(headway->node)) steps.on_progress(now);
    }
    if (steps.has_timed_out(runtime::mono_now(), *headway) || !may_wait_on(kNever))
      return stay({Code::kTimeout, headway->awaited});
  }
}

}  // namespace headrace
