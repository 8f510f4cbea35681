// How a dispatch ends without an outcome: handed back, taken back, claimed or not.
#include <algorithm>

#include "core/job/job_owner.h"
#include "headrace/limits.h"

namespace headrace::job {
namespace {

constexpr Millis kAskSilent{1000};

}  // namespace

void JobOwner::take_back(Turn& turn, std::uint64_t number, Charge charge) {
  const auto at = active_.find(number);
  if (at == active_.end()) return;
  const JobPtr job = at->second.job;
  ++counts_.taken_back;
  if (charge == Charge::kDelivery) {
    job->deliveries = job->dispatch->deliveries;
    // Failed attempts have a limit of their own.
    if (job->deliveries - std::min(job->deliveries, job->attempts) >= limits::kDeliveries) {
      job->consumer = job->dispatch->consumer;
      job->started = job->dispatch->started;
      job->error = "handed out " + std::to_string(job->deliveries) + " times without a word of how it ended";
      job->traceback.clear();
      return finish(turn, *end_dispatch(number, Next::kElsewhere), JobState::kGivenUp);
    }
  }
  end_dispatch(number, Next::kItsPlace);
  if (job->stored()) journal_.change(turn, *job);
}

void JobOwner::take_back(Turn& turn, const std::vector<std::uint64_t>& numbers, Charge charge) {
  for (const auto number : numbers) take_back(turn, number, charge);
}

void JobOwner::on_state(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& id,
                        const wire::WindowState& state) {
  const auto queue = std::find(window_names_.begin(), window_names_.end(), id.queue) - window_names_.begin();
  Window* window = dispatcher_.find({from, id.consumer, static_cast<QueueNumber>(queue)});
  if (window == nullptr || window->life != life) return;
  heard(turn, *window);
  std::vector<std::uint64_t> back;
  window->sender.on_state(state, back);
  take_back(turn, back, Charge::kNo);
  const wire::WindowOver over{state.session.receiver, window->sender.over(state)};
  if (!over.items.empty()) send_of_window(turn, *window, wire::Lane::kControl, wire::Kind::kWindowOver, over);
  send_recorded(turn, *window);
}

void JobOwner::on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back) {
  for (const auto& claim : back.jobs) {
    const Active* active = current(claim);
    if (active != nullptr && active->job->dispatch->consumer == from) take_back(turn, claim.job_number, Charge::kNo);
  }
}

std::vector<std::uint64_t> JobOwner::recovered_of(const NodeId& node) const {
  std::vector<std::uint64_t> numbers;
  for (auto at = recovered_.lower_bound({node, 0}); at != recovered_.end() && at->first.first == node; ++at) {
    numbers.push_back(at->first.second);
  }
  return numbers;
}

void JobOwner::on_claims(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaims& claims) {
  wire::JobClaimsAck ack;
  std::set<std::uint64_t> claimed;
  for (const auto& claim : claims.jobs) {
    if (current(claim) == nullptr) {
      ack.refused.push_back(claim);
    } else {
      claimed.insert(claim.job_number);
    }
  }
  for (const auto number : recovered_of(from)) {
    if (claimed.contains(number)) {
      recovered_[{from, number}] = turn.mono + kLease;
    } else if (number >= claims.first && number <= claims.last) {  // else another message speaks for it
      // A later life of the consumer can't know what became of it; the same life says that it does not run it.
      const bool same = active_.at(number).job->dispatch->consumer_incarnation == life;
      take_back(turn, number, same ? Charge::kNo : Charge::kDelivery);
    }
  }
  // A completion that memory does not know may be on its way to a lookup: refusing its token here would lose
  // nothing, since only the current dispatch can still be accepted.
  Bytes message;
  wire::encode(message, ack);
  turn.send(from, wire::Lane::kControl, std::move(message), turn.after(Level::kDisk));
}

void JobOwner::take_back_sent(Turn& turn, Window& window) {
  std::vector<std::uint64_t> back;
  window.sender.on_dead(back);
  dispatcher_.changed(window);
  take_back(turn, back, Charge::kDelivery);
}

void JobOwner::drop_window(Turn& turn, Window& window) {
  take_back_sent(turn, window);
  std::vector<std::uint64_t> unsent;
  for (auto at = active_.begin(); unsent.size() < window.leaving; ++at) {
    if (at->second.window == &window) unsent.push_back(at->first);
  }
  std::sort(unsent.begin(), unsent.end());  // a hash map's order is no order to act in
  take_back(turn, unsent, Charge::kNo);
  dispatcher_.erase(window);
}

void JobOwner::on_dead(Turn& turn, const NodeId& node) {
  for (Window* window : dispatcher_.of(node)) take_back_sent(turn, *window);
  take_back(turn, recovered_of(node), Charge::kDelivery);
}

void JobOwner::forget(Turn& turn, const NodeId& node) {
  ++forgotten_;  // it may come back in the same life, and remembers what was announced
  for (Window* window : dispatcher_.of(node)) drop_window(turn, *window);
  take_back(turn, recovered_of(node), Charge::kDelivery);
}

void JobOwner::on_alive(const NodeId& node) {
  for (Window* window : dispatcher_.of(node)) dispatcher_.ask(*window);
}

void JobOwner::on_restarted(Turn& turn, const NodeId& node, Incarnation life) {
  for (Window* window : dispatcher_.of(node)) {
    if (window->life < life) drop_window(turn, *window);
  }
  for (const auto number : recovered_of(node)) {
    if (active_.at(number).job->dispatch->consumer_incarnation < life) take_back(turn, number, Charge::kDelivery);
  }
}

void JobOwner::check_leases(Turn& turn) {
  next_lease_ = kNever;
  for (auto& [key, window] : dispatcher_.all()) {
    // No job waits for this one's credit while another has some to spare.
    send_recorded(turn, window);
    for (const auto number : std::vector(window.recorded.begin(), window.recorded.end())) {
      const Lane& lane = queues_.lane(active_.at(number).job->lane);
      if (!window.open() || dispatcher_.has_credit_to_spare(lane)) take_back(turn, number, Charge::kNo);
    }
    if (window.sender.flights() > 0 && window.heard + kLease <= turn.mono) {
      take_back_sent(turn, window);
      window.silent = true;
    }
    if (window.silent) {
      dispatcher_.ask(window);  // only its jobs are over: as a member it may well be alive
      next_lease_ = std::min(next_lease_, turn.mono + kAskSilent);
    } else if (window.sender.flights() > 0) {
      next_lease_ = std::min(next_lease_, window.heard + kLease);
    }
  }
  std::vector<std::uint64_t> lapsed;
  for (const auto& [whose, lease] : recovered_) {
    if (lease <= turn.mono) lapsed.push_back(whose.second);
    else next_lease_ = std::min(next_lease_, lease);
  }
  take_back(turn, lapsed, Charge::kDelivery);
}

void JobOwner::held_up(Nanos duration) {
  for (auto& [key, window] : dispatcher_.all()) window.heard += duration;
  for (auto& [whose, lease] : recovered_) lease += duration;
}

}  // namespace headrace::job
