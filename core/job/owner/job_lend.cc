// A run that waits for another job lends its slot to awaited jobs (kept_slots.h), and its place
// under its queue's limits to the job that it waits for.
//
// The awaited job starts out of turn, although the queue is at its `concurrency`, `per_key`,
// `parallel` or `hwm`, or is halted because its jobs are about to leave. If the awaited job is in
// an order, the jobs ahead of it borrow the place first, one at a time. No other job gets the
// place. When the wait ends before the borrower does, the borrower counts like any other run.
//
// An awaited job that has run and waits for its retry may need the effect of a job that nobody
// waits for. Until the retry, the lent slot therefore takes other jobs, within all limits. These
// jobs never have the topic of a waiting run, so that parents cannot pile up.
#include <algorithm>
#include <set>
#include <string_view>

#include "core/job/owner/job_owner.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::uint8_t kAwaitedUrgency = 9;  // the highest priority: no other job displaces it

// Whether a run in this lane can keep another job from starting.
bool can_block(const Lane& lane, const Share& share) {
  const QueueSpec& spec = lane.queue->spec;
  return lane.in || spec.concurrency != kNoLimit || share.most != kNoLimit ||
         spec.hwm != kNoLimit || spec.interval != Nanos{} || lane.queue->departs;
}

bool in_one_group(const Lane& one, const Lane& other) {
  return one.in && other.in && one.in->group == other.in->group;
}

// The jobs that occupy or wait for a slot of the window's consumer, as far as this owner knows.
std::uint64_t working_at(const Window& window) {
  const auto& kept = window.consumer->kept;
  if (!kept) return window.held();
  const auto held = window.consumer->held() + kept->detached;
  return held - std::min(held, kept->waiting);
}

bool has_lent_slot_free(const Window& window) {
  const auto& kept = window.consumer->kept;
  return kept && kept->waiting > 0 && working_at(window) < window.slots;
}

// Lower is better. Below 1, a slot is free.
double load_of(const Window& window) {
  const double load = static_cast<double>(working_at(window)) / window.slots;
  if (has_lent_slot_free(window)) return load;
  return window.crowded_until == MonoTime{} ? load : load + limits::kHighWaterMark;
}

bool is_next_in_order(const Lane& lane, std::uint64_t job) {
  return !lane.strict() || (lane.in->group->next == &lane && lane.head.job == job);
}

bool has_credit(const Window& window) {
  return window.sender.credit() > window.leaving && window.bytes < limits::kWindowBytes;
}

// Whether only the slots that waiting runs keep stand between the window and its next job.
bool is_held_back_by_waits(const Window& window, const Queues& queues) {
  return window.open() && has_lent_slot_free(window) && window.room() == 0 &&
         window.room_in_queue() > 0 && queues.offered(*window.ready_set) > 0;
}

Lane* first_lane_without(const ReadySet& ready_set, const std::set<std::string_view>& topics) {
  for (const auto& [rank, lane] : ready_set.ready) {
    if (!topics.contains(lane->topic)) return lane;
  }
  return nullptr;
}

}  // namespace

// --- What a run waits for.

void JobOwner::follow_wait(std::uint64_t run, const JobId& awaited) {
  if (const auto* wait = waits_.find(run); wait != nullptr && wait->awaited != awaited)
    end_wait(run);
  if (awaited.is_zero()) return;
  if (const auto place = active_.at(run).shared_place; place != 0) places_.close(place);
  waits_.begin(run, awaited);
  waits_.set_due(run);
}

void JobOwner::look_for_awaited(Turn& turn, std::uint64_t run) {
  auto& wait = *waits_.find(run);
  if (wait.looking || wait.runner != 0 || waits_.borrowers().contains(run)) return;
  const JobId id = wait.awaited;
  const Seized use = while_waiting(run, &JobOwner::found_awaited);
  if (const auto job = find_memory_job(id)) return use(turn, job);
  lookups_.ask({Lookups::Depth::kContents, journal_.numbers().number_in(id), id},
               [this, use](Turn& later, const Result<Lookups::Found>& found) {
                 if (found && found->job) return seize(later, found->job->number, false, use);
                 use(later, fail(Code::kNotFound, "it is not here"));
               });
}

// Calls `use` with the job that was read, or with null, unless the wait has ended meanwhile.
JobOwner::Seized JobOwner::while_waiting(std::uint64_t run, Found use) {
  auto& wait = *waits_.find(run);
  wait.looking = true;
  return [this, run, use, id = wait.awaited](Turn& turn, const Result<JobPtr>& job) {
    auto* still = waits_.find(run);
    if (still == nullptr || still->awaited != id || !std::exchange(still->looking, false)) return;
    (this->*use)(turn, run, job.value_or(nullptr));
  };
}

void JobOwner::found_awaited(Turn& turn, std::uint64_t run, const JobPtr& job) {
  auto& wait = *waits_.find(run);
  waits_.set_absent(run, job == nullptr);
  wait.awaited_queue = nullptr;
  if (job == nullptr || is_terminal(job->state)) return;
  const Lane& lane = queues_.lane(job->lane);
  const bool runs = active_.contains(job->number);
  if (runs || (!lane.in && !job->delayed(turn.wall, journal_.time(turn))))
    wait.awaited_queue = lane.queue;
  const auto holds_up = [&](std::uint64_t other) {
    return runs ? other == job->number
                : in_one_group(lane, queues_.lane(active_.at(other).job->lane));
  };
  if (lane.strict() && std::ranges::any_of(waits_.chain_above(run), holds_up)) {
    const Dispatch& dispatch = *active_.at(run).job->dispatch;
    return turn.send(dispatch.consumer, wire::Lane::kControl,
                     to_message(Order{.number = run, .token = dispatch.token, .behind = job->id}));
  }
  const bool has_run = job->attempts > 0 || job->extended->hand_backs > 0;
  if (has_run && waits(*job) && job->delayed(turn.wall, journal_.time(turn))) {
    lending_due_ = true;
    return waits_.set_borrower(run, job);
  }
  if (runs || !lane.strict()) return found_borrower(turn, run, job);
  const Lane* first = lane.in->group->next;
  if (first == nullptr || job->delayed(turn.wall, journal_.time(turn))) return;
  const auto number = first->waiting.front().job;
  if (number == job->number) return found_borrower(turn, run, job);
  seize(turn, number, false, while_waiting(run, &JobOwner::found_borrower));
}

void JobOwner::found_borrower(Turn& turn, std::uint64_t run, const JobPtr& job) {
  if (job == nullptr) return;
  if (active_.contains(job->number)) return waits_.set_runner(run, job->number);
  if (!waits(*job) || job->delayed(turn.wall, journal_.time(turn))) return;
  waits_.set_borrower(run, job);
  lending_due_ = true;
}

bool JobOwner::awaits_absent_job(const Queue& queue) {
  return std::ranges::any_of(waits_.all(), [&](const auto& one) {
    return one.second.absent && queues_.lane(active_.at(one.first).job->lane).queue == &queue;
  });
}

// --- Lending.

void JobOwner::lend_places(Turn& turn) {
  for (const auto run : waits_.take_due()) {
    look_for_awaited(turn, run);
    lending_due_ = true;
  }
  keep_slots();
  if (!std::exchange(lending_due_, false)) return;
  std::set<WindowKey> idle_until_retry;
  for (const auto& [run, job] : std::map(waits_.borrowers())) {
    if (!waits_.borrowers().contains(run)) continue;
    if (!waits(*job) || !job->delayed(turn.wall, journal_.time(turn))) {
      lend(turn, run, job);
      continue;
    }
    lending_due_ = true;
    const Dispatch& waiter = *active_.at(run).job->dispatch;
    for (const Window* window : dispatcher_.of(waiter.consumer)) {
      if (window->key.consumer == waiter.consumer_number) idle_until_retry.insert(window->key);
    }
  }
  keep_slots();
  if (idle_until_retry.empty()) return;

  std::set<std::string_view> parents;
  for (const auto run : waits_.waiters())
    parents.insert(queues_.lane(active_.at(run).job->lane).topic);
  const auto keep_at_hand = [this](Turn& later, const Result<JobPtr>& read) {
    if (!read) lending_due_ = false;  // The next report leads to another try.
    const JobPtr job = read.value_or(nullptr);
    if (job == nullptr || !waits(*job) || job->delayed(later.wall, journal_.time(later))) return;
    at_hand_.forget(job->number);  // A read that is under way would bring a second copy.
    at_hand_.keep(job);
  };
  const auto start_other_job = [&](Window& window) {
    Lane* lane = first_lane_without(*window.ready_set, parents);
    if (lane == nullptr) return false;
    if (!has_credit(window)) {
      window.borrows = true;
      dispatcher_.changed(window);
      return false;
    }
    const auto number = lane->rank.place.job;
    if (at_hand_.peek(number) == nullptr) {  // Only the next jobs of a ready set are read ahead.
      if (sought_.contains(number)) return false;
      seize(turn, number, false, keep_at_hand);
      return false;
    }
    Window* served = dispatch(turn, *window.ready_set, *lane, window);
    if (served != nullptr) dispatcher_.served(*served);
    return served != nullptr;
  };
  for (const auto& key : idle_until_retry) {
    Window& window = *dispatcher_.find(key);
    while (is_held_back_by_waits(window, queues_) && start_other_job(window)) {
    }
  }
}

// If a chain of waits leaves this owner's sight, any job may be needed, so its slots take any job.
void JobOwner::keep_slots() {
  if (!waits_.take_changed()) return;
  const auto consumer_of = [&](std::uint64_t run) {
    const Dispatch& dispatch = *active_.at(run).job->dispatch;
    return ConsumerKey{dispatch.consumer, dispatch.consumer_number};
  };
  const auto hides_waits = [&](std::uint64_t run) {
    const auto node = nodes_.find(consumer_of(run).first);
    return node != nodes_.end() && is_known_to_lack(node->second.facts.level, Feature::kJobWaits);
  };
  std::set<std::uint64_t> out_of_sight, local_runners;
  for (const auto& [run, wait] : waits_.all()) {
    if (!wait.absent && (wait.runner == 0 || !hides_waits(wait.runner))) continue;
    for (const auto above : waits_.chain_above(run)) out_of_sight.insert(above);
  }
  KeptSlotsByConsumer kept;
  for (const auto run : waits_.waiters()) {
    KeptSlots& slots = kept[consumer_of(run)];
    if (active_.at(run).window == nullptr) ++slots.detached;
    const auto* wait = waits_.find(run);
    if (wait == nullptr) continue;
    ++slots.waiting;
    const bool runs_here = wait->runner != 0 && consumer_of(wait->runner) == consumer_of(run);
    if (out_of_sight.contains(run) || (runs_here && local_runners.insert(wait->runner).second))
      ++slots.filled;
  }
  dispatcher_.keep_slots(std::move(kept));
}

// The borrower is kept while it waits for a consumer's credit, for a place or for the rate of its
// queue. In any other case the run's next report leads to another look.
void JobOwner::lend(Turn& turn, std::uint64_t run, const JobPtr& job) {
  waits_.set_borrower(run, nullptr);
  if (!waits(*job)) return found_borrower(turn, run, job);
  Lane& lane = queues_.lane(job->lane);
  Lenders lenders;
  bool lends_in_group = false;
  for (const auto number : waits_.chain_above(run)) {
    const Active& active = active_.at(number);
    const Lane& its = queues_.lane(active.job->lane);
    // The other jobs of a shared place come back soon, and must not begin beside a borrower.
    if (places_.has_several_jobs(active.shared_place)) return waits_.set_borrower(run, job);
    if (its.queue == lane.queue && can_block(its, *active.share))
      lenders.emplace_back(active.share, active.window);
    lends_in_group |= in_one_group(lane, its);
  }
  // Without a lender, the job starts out of turn only within the limits of its queue.
  if ((lenders.empty() && queues_.room(*lane.queue) == 0) ||
      !queues_.may_borrow(lane, job->number, lends_in_group)) {
    const bool is_stopped = lane.queue->spec.suspended || !lane.queue->halted.empty();
    if (is_stopped || !is_next_in_order(lane, job->number)) return;
    // Another job would get the next free place, so this job asks for its credit now, and is tried
    // again in every turn.
    window_for(lane, lenders, job->extended->tried);
    lending_due_ = true;
    return waits_.set_borrower(run, job);
  }
  if (aside_.contains(job->number) || leaving_bytes_ >= limits::kLeavingBytes) return;
  if (job->expired(turn.wall))
    return end_waiting(turn, job, JobState::kExpired, why_ended(JobState::kExpired));
  if (job->extras && end_if_outranked(turn, job)) return;
  Window* window = window_for(lane, lenders, job->extended->tried);
  if (window == nullptr) return waits_.set_borrower(run, job);

  at_hand_.forget(job->number);
  const Place place = lane.head.job == job->number ? lane.head : Place{job->number, job->number};
  if (!undelay(*job)) queues_.remove(lane, job->number);
  queues_.borrow(lane);
  if (lenders.empty()) queues_.repay(lane);
  dispatcher_.resume();  // a ready set may have been waiting for this job to be read
  give(turn, job, place, lane, *window, kAwaitedUrgency, 0);
  waits_.set_runner(run, job->number);
  auto& wait = *waits_.find(run);
  wait.lends_in_queue = !lenders.empty();
  wait.lends_at_node = std::ranges::count(lenders, window->share, &Lenders::value_type::first) > 0;
  if (wait.lends_at_node) --window->share->held;
  for (Window* each : window->share->windows) dispatcher_.changed(*each);
}

// Null if none has credit, or if the job would wait for a slot although a lent slot is free. Then
// those that could take the job are asked for credit.
Window* JobOwner::window_for(const Lane& lane, const Lenders& lenders, const Tried& tried) {
  const bool reroutes = !tried.empty() && !untried(lane, tried).empty();
  Window* best = nullptr;
  std::vector<Window*> without_credit;
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.queue != lane.queue || !window.open() || window.share->most == 0 ||
        !window.ready_set->topics.matches(lane.topic) || (reroutes && has_tried(tried, window))) {
      continue;
    }
    const bool at_node = std::ranges::count(lenders, window.share, &Lenders::value_type::first) > 0;
    const bool has_place = window.room_in_queue() > 0 ||
                           std::ranges::count(lenders, &window, &Lenders::value_type::second) > 0 ||
                           (at_node && window.held() < lane.queue->spec.hwm);
    if (!has_place) continue;
    if (!has_credit(window)) {
      without_credit.push_back(&window);
    } else if (best == nullptr || load_of(window) < load_of(*best)) {
      best = &window;
    }
  }
  const auto is_better = [](const Window* other) { return has_lent_slot_free(*other); };
  if (best != nullptr && (load_of(*best) < 1 || std::ranges::none_of(without_credit, is_better)))
    return best;
  for (Window* window : without_credit) {
    window->borrows = true;
    dispatcher_.changed(*window);
  }
  return nullptr;
}

// --- The end of a loan.

// The runner of `run`, and the runners below that one, count like any other run from now on.
void JobOwner::end_loans(std::uint64_t run) {
  std::set<std::uint64_t> seen;
  for (auto* wait = waits_.find(run);
       wait != nullptr && wait->runner != 0 && seen.insert(wait->runner).second;
       wait = waits_.find(wait->runner)) {
    const Active& runner = active_.at(wait->runner);
    if (std::exchange(wait->lends_in_queue, false)) queues_.repay(queues_.lane(runner.job->lane));
    if (std::exchange(wait->lends_at_node, false)) dispatcher_.hold(*runner.share);
  }
}

void JobOwner::end_wait(std::uint64_t run) {
  end_loans(run);
  waits_.end(run);
}

// Of a dispatch that is about to end.
void JobOwner::leave_waits(std::uint64_t run) {
  for (const auto waiter : waits_.waiting_for(run)) {
    end_loans(waiter);
    waits_.set_runner(waiter, 0);
    waits_.set_due(waiter);
  }
  if (waits_.find(run) != nullptr) end_wait(run);
  waits_.forget(run);
}

}  // namespace headrace::job
