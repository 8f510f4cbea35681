#include "core/job/owner/workers/consumer_monitor.h"

namespace headrace::job {
namespace {

constexpr Millis kAskSilent{1000};

}  // namespace

void ConsumerMonitor::set_consumers(Turn& turn, const NodeId& node, Incarnation life,
                                    const std::vector<ConsumerAdvert>& adverts, NodeFacts facts) {
  std::set<ConsumerNumber> named;
  for (const auto& advert : adverts) named.insert(advert.number);
  const auto ends = [&](const ConsumerAdvert& advert) { return !named.contains(advert.number); };
  if (const auto* before = nodes_.find(node);
      before != nullptr && std::ranges::any_of(before->consumers, ends))
    nodes_.note_departure(turn.wall, node);
  for (Window* window : dispatcher_.of(node)) {
    if (window->life != life) {
      drop_window(turn, *window, LossProof::kRestarted);
    } else if (!named.contains(window->key.consumer)) {
      dispatcher_.retire(*window);
    }
  }
  nodes_.set(turn, node, {life, adverts, std::move(facts)});
}

void ConsumerMonitor::on_refused(const Now& now, const NodeId& node) {
  for (Window* window : dispatcher_.of(node)) window->refused = now.mono;
}

void ConsumerMonitor::on_dead(Turn& turn, const NodeId& node) {
  nodes_.note_departure(turn.wall, node);
  nodes_.set_away(node);
  auto proof = LossProof::kNone;
  for (Window* window : dispatcher_.of(node)) {
    proof = window->refused >= window->heard ? LossProof::kRefused : LossProof::kNone;
    lose_sent(turn, *window, proof);
  }
  for (const auto number : leases_.detached_at(node)) lost_.lose(turn, number, proof);
}

void ConsumerMonitor::forget(Turn& turn, const NodeId& node) {
  on_dead(turn, node);
  for (Window* window : dispatcher_.of(node)) drop_window(turn, *window, LossProof::kNone);
  nodes_.forget(node);
  dispatcher_.forget_shares();
}

void ConsumerMonitor::on_alive(Turn& turn, const NodeId& node) {
  reports_.resume_all(turn, node);
  for (Window* window : dispatcher_.of(node)) dispatcher_.ask(*window);
  for (const auto number : leases_.detached_at(node)) {
    const ActiveJob& active = active_.at(number);
    leases_.extend_deadline(*active.job, active.heard + active.job->extended->lease);
  }
}

void ConsumerMonitor::on_restarted(Turn& turn, const NodeId& node, Incarnation life,
                                   bool reopened) {
  const auto proof = reopened ? LossProof::kReopened : LossProof::kRestarted;
  leases_.forget_lapsed(node, life);
  for (Window* window : dispatcher_.of(node)) {
    if (window->life < life) drop_window(turn, *window, proof);
  }
  if (const auto* before = nodes_.find(node); before != nullptr && before->life < life)
    nodes_.note_departure(turn.wall, node);
  nodes_.erase_older(node, life);
  for (const auto number : leases_.detached_at(node)) {
    if (active_.at(number).job->dispatch->consumer_incarnation < life)
      lost_.lose(turn, number, proof);
  }
}

void ConsumerMonitor::lose_sent(Turn& turn, Window& window, LossProof proof) {
  std::vector<std::uint64_t> numbers;
  window.sender.on_dead(numbers);
  dispatcher_.changed(window);
  for (const auto number : numbers) lost_.lose(turn, number, proof);
}

void ConsumerMonitor::drop_window(Turn& turn, Window& window, LossProof proof) {
  lose_sent(turn, window, proof);
  if (window.leaving > 0)
    requeuer_.requeue_unsent(turn, [&](const Window* other) { return other == &window; });
  dispatcher_.erase(window);
}

void ConsumerMonitor::on_state(Turn& turn, const NodeId& from, Incarnation life,
                               const wire::WindowId& id, const wire::WindowState& state) {
  Window* window = nodes_.find_window(from, id);
  if (window == nullptr || window->life != life) return;
  // Lapsed dispatches must be resumed before the new credit is used for their jobs.
  if (window->silent || window->sender.away()) reports_.resume_all(turn, from);
  active_.waits().set_lending_due();
  leases_.renew(turn, *window);
  std::vector<std::uint64_t> back;
  window->sender.on_state(state, back);
  // A consumer that gets no receipts repeats no large result, but it still lists the result.
  if (window->sender.flights() == 0 && !state.held.empty()) window->reach.on_repeated_result();
  for (const auto number : back) requeuer_.requeue(turn, number);
  const wire::WindowOver over{state.session.receiver, window->sender.over(state)};
  if (!over.items.empty())
    send_of_window(turn, *window, wire::Lane::kControl, wire::Kind::kWindowOver, over);
  sender_.send_recorded(turn, *window);
}

void ConsumerMonitor::on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back) {
  for (const auto& claim : back.jobs) {
    const ActiveJob* active = active_.find_current(claim);
    if (active == nullptr || active->job->dispatch->consumer != from) continue;
    if (active->window != nullptr) Dispatcher::handed_back(*active->window, turn.mono);
    lost_.on_returned(turn, *active, back.started);
  }
}

void ConsumerMonitor::on_claims(Turn& turn, const NodeId& from, Incarnation life,
                                const wire::JobClaims& claims) {
  wire::JobClaimsAck ack;
  std::set<std::uint64_t> claimed;
  for (const auto& claim : claims.jobs) {
    reports_.resume(turn, from, claim);
    // Only a current dispatch can still be completed, so refusing any other token loses nothing.
    if (active_.find_current(claim) == nullptr) {
      ack.refused.push_back(claim);
      reports_.end_run(turn, from, claim, /*only_to_kill=*/true);
    } else {
      claimed.insert(claim.job_number);
    }
  }
  for (const auto number : leases_.detached_at(from)) {
    ActiveJob& active = active_.at(number);
    const Dispatch& dispatch = *active.job->dispatch;
    if (dispatch.token.life == active_.token_life()) continue;  // It was made after the restart.
    if (claimed.contains(number)) {
      if (!active.revoked) leases_.renew(turn, active);
    } else if (number >= claims.first && number <= claims.last) {  // Other messages cover the rest.
      // Only the same incarnation of the consumer knows that the job is not running.
      dispatch.consumer_incarnation == life ? lost_.on_returned(turn, active, false)
                                            : lost_.lose(turn, number, LossProof::kRestarted);
    }
  }
  Bytes message;
  wire::encode(message, ack);
  turn.send(from, wire::Lane::kControl, std::move(message), turn.after(Level::kDisk));
}

void ConsumerMonitor::check_leases(Turn& turn) {
  leases_.begin_check();
  for (auto& [key, window] : dispatcher_.all()) {
    // A job does not wait for this window's credit while another window has credit to spare.
    sender_.send_recorded(turn, window);
    for (const auto number : std::vector(window.recorded.begin(), window.recorded.end())) {
      if (!window.open() || dispatcher_.has_credit_to_spare(active_.lane_of(number)))
        requeuer_.requeue(turn, number);
    }
    if (window.sender.flights() > 0 && window.heard + window.lease <= turn.mono) {
      lose_sent(turn, window, LossProof::kNone);
      window.silent = true;
    }
    if (window.silent) {
      dispatcher_.ask(window);  // The consumer has lost its jobs, but its node may well be alive.
      leases_.check_by(turn.mono + kAskSilent);
    } else if (window.sender.flights() > 0) {
      leases_.check_by(window.heard + window.lease);
    }
  }
  for (const auto number : leases_.check_deadlines(turn))
    lost_.lose(turn, number, LossProof::kNone);
}

void ConsumerMonitor::held_up(Nanos duration) {
  leases_.postpone(duration);
  for (const auto number : leases_.detached()) active_.at(number).heard += duration;
}

}  // namespace headrace::job
