// How a dispatch ends without an outcome: handed back, taken back, claimed or not.
//
// What comes back with a word is not counted. The second end without one puts a job on probation: from then on it
// runs alone, and only such an end is charged as a crash. Where the consumer may be running it still, and that would
// break an order or a limit or make the charge unjust, the job stays ACTIVE, detached from its window, until the consumer speaks,
// its process is known to have ended, or the time is over. Any other job is queued again at once: see job_lapse.cc.
#include <algorithm>

#include "core/job/owner/job_owner.h"
#include "core/job/limited.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

constexpr Millis kAskSilent{1000};
constexpr std::uint32_t kFreeKills = 3;  // Further kills of its process count as lost workers.
constexpr std::chrono::seconds kDoubt{60};  // for which a lone run may be out of touch

// Whether the job's dispatch had lapsed and was resumed. It was then counted as a delivery, and its entry has left
// the log. If the worker does not have a run after all, the entry must return.
bool was_resumed(const Job& job) { return job.extended->lapsed.token == job.dispatch->token; }

std::string why_lost_too_often(const Job& job, const Waits::Wait* wait) {
  if (!job.extended->alone) {
    return "it was delivered " + std::to_string(job.deliveries) +
           " times, and its workers were lost before they reported an outcome";
  }
  const auto ended = "process ended " + std::to_string(job.extended->crashes) + " times";
  if (wait == nullptr) return "it crashes its worker: the " + ended + " while it ran this job and no other";
  return "its worker's " + ended + ", the last time while it waited for job " + wait->awaited.hex() +
         "; the awaited job may be the cause";
}

}  // namespace

void JobOwner::take_back(Turn& turn, std::uint64_t number) {
  const auto at = active_.find(number);
  if (at == active_.end()) return;
  const JobPtr job = at->second.job;
  const NodeId runner = job->dispatch->consumer;
  ++counts_.taken_back;
  if (turn.mono < at->second.purged_until && !job->extended->ends_as) job->extended.edit().ends_as = JobState::kDropped;
  if (job->extended->gives_way) return cancel(turn, end_dispatch(number, Next::kElsewhere), JobState::kDropped, kGaveWay);
  if (job->extended->ends_as || job->expired(turn.wall)) {
    const auto state = job->extended->ends_as.value_or(JobState::kExpired);
    return cancel(turn, end_dispatch(number, Next::kElsewhere), state, why_ended(state));
  }
  record(turn, *end_dispatch(number, Next::kItsPlace));
  notify(turn, News::kReturned, *job, runner);
}

void JobOwner::take_back(Turn& turn, const std::vector<std::uint64_t>& numbers) {
  for (const auto number : numbers) take_back(turn, number);
}

void JobOwner::lose(Turn& turn, std::uint64_t number, Proof proof) {
  Active& active = active_.at(number);
  if (!active.may_run) return take_back(turn, number);
  const JobPtr job = active.job;
  active.purged_until = {};
  if (active.window != nullptr) active.heard = active.window->heard;
  if (proof == Proof::kReopened) job->extended.edit().alone = false;
  const bool may_still_run = proof < Proof::kRestarted;  // a refusal may be a firewall's
  const bool limited = is_limited(queues_.lane(job->lane));
  auto until = turn.mono;
  if (may_still_run && limited) {
    until = active.heard + place_is_kept_for(job->extended->lease);
  } else if (job->extended->alone && proof == Proof::kNone) {
    until = active.heard + std::max<Millis>(kDoubt, job->extended->lease);
  }
  if (until > turn.mono) return detach(turn, active, until);
  if (active.exceeded_limit != Millis{}) return fail_killed(turn, job, active.exceeded_limit);
  const Dispatch dispatch = *job->dispatch;
  const bool reports = active.window == nullptr || active.window->takes_orders;  // release 0.1 does not
  // A run that has waited for other jobs may have added the job that causes the kill.
  const bool is_spared = active.will_be_killed && !waits_.waiters().contains(number) &&
                         job->extended->hand_backs < kFreeKills;
  if (is_spared) ++job->extended.edit().hand_backs;
  // A dispatch that has lapsed before was counted then.
  const bool is_free = is_spared || was_resumed(*job);
  log_lost(turn, active, proof, !is_free && job->extended->alone && waits_.find(number) == nullptr);
  is_free ? take_back(turn, number) : charge(turn, job);
  if (may_still_run && !limited && reports && waits(*job)) remember_lapsed(turn, job, dispatch);
}

// Fails the attempt of a run whose process was killed because the run exceeded its time limit.
void JobOwner::fail_killed(Turn& turn, const JobPtr& job, Millis exceeded_limit) {
  const auto error = time_limit_error(exceeded_limit);
  wire::JobDone done;
  done.token = job->dispatch->token;
  done.end = static_cast<std::uint8_t>(JobEnd::Kind::kFail);
  done.error = error;
  job->deliveries = job->dispatch->deliveries;
  job->started = job->dispatch->started;
  job->consumer = job->dispatch->consumer;
  accept(turn, end_dispatch(job->number, Next::kElsewhere), done);
}

void JobOwner::charge(Turn& turn, const JobPtr& job) {
  ExtendedState& extended = job->extended.edit();
  job->deliveries = job->dispatch->deliveries;
  ++extended.silent_ends;
  if (extended.alone) ++extended.crashes;
  const auto most = queues_.lane(job->lane).queue->spec.max_crashes;
  // Consumers of release 0.1 run nothing alone.
  const bool too_often = extended.alone
                             ? extended.crashes >= most
                             : most != kNoLimit && extended.silent_ends >= limits::kDeliveries;
  if (!too_often || extended.ends_as) return take_back(turn, job->number);
  ++counts_.taken_back;
  job->consumer = job->dispatch->consumer;
  job->started = job->dispatch->started;
  auto why = why_lost_too_often(*job, waits_.find(job->number));
  cancel(turn, end_dispatch(job->number, Next::kElsewhere), JobState::kGivenUp, std::move(why));
}

void JobOwner::detach(const Now& now, Active& active, MonoTime until) {
  end_stage(active);
  active.stage = Stage::kDetached;
  active.window = nullptr;
  const Job& job = *active.job;
  detached_[{job.dispatch->consumer, job.number}] = until;
  next_lease_ = std::min(next_lease_, until);
  if (job.extended->asks() || job.extended->ends_as) keep_ordering(now, job);
}

void JobOwner::renew(const Now& now, Active& detached) {
  const Job& job = *detached.job;
  detached.heard = now.mono;
  const auto until = now.mono + job.extended->lease;
  detached_[{job.dispatch->consumer, job.number}] = until;
  next_lease_ = std::min(next_lease_, until);
}

void JobOwner::on_state(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& id,
                        const wire::WindowState& state) {
  const auto queue = window_names_.find(id.queue);
  Window* window = queue == window_names_.end() ? nullptr : dispatcher_.find({from, id.consumer, queue->second});
  if (window == nullptr || window->life != life) return;
  if (window->silent || window->sender.away()) resume_lapsed(turn, from);  // before its credit is used
  lending_due_ = true;
  heard(turn, *window);
  std::vector<std::uint64_t> back;
  window->sender.on_state(state, back);
  take_back(turn, back);
  const wire::WindowOver over{state.session.receiver, window->sender.over(state)};
  if (!over.items.empty()) send_of_window(turn, *window, wire::Lane::kControl, wire::Kind::kWindowOver, over);
  send_recorded(turn, *window);
}

void JobOwner::on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back) {
  for (const auto& claim : back.jobs) {
    const Active* active = current(claim);
    if (active == nullptr || active->job->dispatch->consumer != from) continue;
    if (active->window != nullptr) Dispatcher::handed_back(*active->window, turn.mono);
    if (back.started) {
      log_interrupted(turn, *active->job, DeliveryOutcome::kReturned, "the worker interrupted the run");
    } else if (was_resumed(*active->job)) {
      log_lost(turn, *active, Proof::kNone, false);
    }
    take_back(turn, claim.job_number);
  }
}

std::vector<std::uint64_t> JobOwner::detached_of(const NodeId& node) const {
  std::vector<std::uint64_t> numbers;
  for (auto at = detached_.lower_bound({node, 0}); at != detached_.end() && at->first.first == node; ++at) {
    numbers.push_back(at->first.second);
  }
  return numbers;
}

void JobOwner::on_claims(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaims& claims) {
  wire::JobClaimsAck ack;
  std::set<std::uint64_t> claimed;
  for (const auto& claim : claims.jobs) {
    resume_lapsed(turn, from, claim);
    if (current(claim) == nullptr) {
      ack.refused.push_back(claim);
    } else {
      claimed.insert(claim.job_number);
    }
  }
  for (const auto number : detached_of(from)) {
    if (active_.at(number).job->dispatch->token.life == life_) continue;  // claims are of earlier lives
    if (claimed.contains(number)) {
      if (Active& active = active_.at(number); !active.revoked) renew(turn, active);
    } else if (number >= claims.first && number <= claims.last) {  // else another message speaks for it
      // A later life of the consumer can't know what became of it; the same life says that it does not run it.
      const bool same = active_.at(number).job->dispatch->consumer_incarnation == life;
      if (same && was_resumed(*active_.at(number).job)) log_lost(turn, active_.at(number), Proof::kNone, false);
      same ? take_back(turn, number) : lose(turn, number, Proof::kRestarted);
    }
  }
  // A completion that memory does not know may be on its way to a lookup: refusing its token here would lose
  // nothing, since only the current dispatch can still be accepted.
  Bytes message;
  wire::encode(message, ack);
  turn.send(from, wire::Lane::kControl, std::move(message), turn.after(Level::kDisk));
}

void JobOwner::lose_sent(Turn& turn, Window& window, Proof proof) {
  std::vector<std::uint64_t> lost;
  window.sender.on_dead(lost);
  dispatcher_.changed(window);
  for (const auto number : lost) lose(turn, number, proof);
}

std::vector<std::uint64_t> JobOwner::unsent(const std::function<bool(const Window*)>& of) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, active] : active_) {
    if (active.stage < Stage::kSent && of(active.window)) numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());  // a hash map's order is no order to act in
  return numbers;
}

void JobOwner::drop_window(Turn& turn, Window& window, Proof proof) {
  lose_sent(turn, window, proof);
  if (window.leaving > 0) take_back(turn, unsent([&](const Window* other) { return other == &window; }));
  dispatcher_.erase(window);
}

void JobOwner::on_refused(const Now& now, const NodeId& node) {
  for (Window* window : dispatcher_.of(node)) window->refused = now.mono;
}

void JobOwner::on_dead(Turn& turn, const NodeId& node) {
  listeners_.erase(node);
  if (const auto at = nodes_.find(node); at != nodes_.end()) at->second.away = true;
  auto proof = Proof::kNone;
  for (Window* window : dispatcher_.of(node)) {
    proof = window->refused >= window->heard ? Proof::kRefused : Proof::kNone;
    lose_sent(turn, *window, proof);
  }
  for (const auto number : detached_of(node)) lose(turn, number, proof);
}

void JobOwner::forget(Turn& turn, const NodeId& node) {
  ++forgotten_;  // it may come back in the same life, and remembers what was announced
  on_dead(turn, node);
  for (Window* window : dispatcher_.of(node)) drop_window(turn, *window, Proof::kNone);
  nodes_.erase(node);
  dispatcher_.forget_shares();
}

void JobOwner::on_alive(Turn& turn, const NodeId& node) {
  resume_lapsed(turn, node);
  for (Window* window : dispatcher_.of(node)) dispatcher_.ask(*window);
  for (const auto number : detached_of(node)) {
    const Active& active = active_.at(number);
    auto& until = detached_.at({node, number});
    until = std::max(until, active.heard + active.job->extended->lease);
  }
}

void JobOwner::on_restarted(Turn& turn, const NodeId& node, Incarnation life, bool reopened) {
  const auto proof = reopened ? Proof::kReopened : Proof::kRestarted;
  forget_lapsed(node, life);
  for (Window* window : dispatcher_.of(node)) {
    if (window->life < life) drop_window(turn, *window, proof);
  }
  if (const auto at = nodes_.find(node); at != nodes_.end() && at->second.life < life) nodes_.erase(at);
  for (const auto number : detached_of(node)) {
    if (active_.at(number).job->dispatch->consumer_incarnation < life) lose(turn, number, proof);
  }
}

void JobOwner::check_leases(Turn& turn) {
  next_lease_ = kNever;
  for (auto& [key, window] : dispatcher_.all()) {
    // No job waits for this one's credit while another has some to spare.
    send_recorded(turn, window);
    for (const auto number : std::vector(window.recorded.begin(), window.recorded.end())) {
      const Lane& lane = queues_.lane(active_.at(number).job->lane);
      if (!window.open() || dispatcher_.has_credit_to_spare(lane)) take_back(turn, number);
    }
    if (window.sender.flights() > 0 && window.heard + window.lease <= turn.mono) {
      lose_sent(turn, window, Proof::kNone);
      window.silent = true;
    }
    if (window.silent) {
      dispatcher_.ask(window);  // only its jobs are over: as a member it may well be alive
      next_lease_ = std::min(next_lease_, turn.mono + kAskSilent);
    } else if (window.sender.flights() > 0) {
      next_lease_ = std::min(next_lease_, window.heard + window.lease);
    }
  }
  std::vector<std::uint64_t> lapsed;
  for (const auto& [whose, lease] : detached_) {
    if (lease <= turn.mono) lapsed.push_back(whose.second);
    else next_lease_ = std::min(next_lease_, lease);
  }
  for (const auto number : lapsed) lose(turn, number, Proof::kNone);
}

void JobOwner::held_up(Nanos duration) {
  for (auto& [key, window] : dispatcher_.all()) window.heard += duration;
  for (auto& [whose, lease] : detached_) {
    lease += duration;
    active_.at(whose.second).heard += duration;
  }
}

}  // namespace headrace::job
