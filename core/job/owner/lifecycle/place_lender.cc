#include "core/job/owner/lifecycle/place_lender.h"

#include <algorithm>

namespace headrace::job {
namespace {

constexpr std::uint8_t kAwaitedUrgency = 9;  // The highest priority, so no other job displaces it.

bool in_one_group(const Lane& one, const Lane& other) { return one.in && one.in == other.in; }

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

// Unlike Window::credit(), this ignores the limits of the queue.
bool has_unused_credit(const Window& window) {
  return window.sender.credit() > window.leaving && window.bytes < limits::kWindowBytes;
}

// Whether a run in this lane can keep another job from starting.
bool can_block(const Lane& lane, const Share& share) {
  const QueueSpec& spec = lane.queue->spec;
  return lane.in || spec.concurrency != kNoLimit || share.most != kNoLimit ||
         spec.hwm != kNoLimit || spec.interval != Nanos{} || lane.queue->departs;
}

// Lower is better. Below 1, a slot is free.
double load_of(const Window& window) {
  const double load = static_cast<double>(working_at(window)) / window.slots;
  if (has_lent_slot_free(window)) return load;
  return window.crowded_until == MonoTime{} ? load : load + limits::kHighWaterMark;
}

bool is_next_in_order(const Lane& lane, std::uint64_t job) {
  return !lane.strict() || (lane.in->next == &lane && lane.head.job == job);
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

void PlaceLender::lend_places(Turn& turn) {
  for (const auto run : waits_.take_due()) {
    search(turn, run);
    waits_.set_lending_due();
  }
  update_kept_slots();
  if (!waits_.take_lending_due()) return;
  const auto idle_until_retry = lend_to_borrowers(turn);
  update_kept_slots();
  if (!idle_until_retry.empty()) fill_idle_slots(turn, idle_until_retry);
}

// Tells the Dispatcher which slots the waiting handlers keep, if any wait has changed.
// If a chain of waits leaves this owner's sight, any job may be needed, so its slots take any job.
void PlaceLender::update_kept_slots() {
  if (!waits_.take_changed()) return;
  const auto consumer_of = [&](std::uint64_t run) {
    const Dispatch& dispatch = *active_.at(run).job->dispatch;
    return ConsumerKey{dispatch.consumer, dispatch.consumer_number};
  };
  std::set<std::uint64_t> out_of_sight, local_runners;
  for (const auto& [run, wait] : waits_.all()) {
    if (!wait.absent) continue;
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

// Returns the windows of the consumers whose lent slots are idle until the retry of a borrower.
std::set<WindowKey> PlaceLender::lend_to_borrowers(Turn& turn) {
  std::set<WindowKey> idle_until_retry;
  for (const auto& [run, job] : std::map(waits_.borrowers())) {
    if (!waits_.borrowers().contains(run)) continue;
    if (!waiting_.contains(*job) || !waiting_.is_delayed(turn, *job)) {
      lend(turn, run, job);
      continue;
    }
    waits_.set_lending_due();
    const Dispatch& waiter = *active_.at(run).job->dispatch;
    for (const Window* window : dispatcher_.of(waiter.consumer)) {
      if (window->key.consumer == waiter.consumer_number) idle_until_retry.insert(window->key);
    }
  }
  return idle_until_retry;
}

// The borrower is kept while it waits for a consumer's credit, for a place or for the rate of its
// queue. In any other case the run's next report leads to another search.
void PlaceLender::lend(Turn& turn, std::uint64_t run, const JobPtr& job) {
  waits_.set_borrower(run, nullptr);
  if (!waiting_.contains(*job)) return set_borrower(turn, run, job);
  const Lane& lane = queues_.lane(job->lane);
  Lenders lenders;
  bool lends_in_group = false;
  for (const auto number : waits_.chain_above(run)) {
    const ActiveJob& active = active_.at(number);
    const Lane& its = queues_.lane(active.job->lane);
    // The other jobs of a shared place come back soon, and must not begin beside a borrower.
    if (active_.shared_places().has_several_jobs(active.shared_place))
      return waits_.set_borrower(run, job);
    if (its.queue == lane.queue && can_block(its, *active.share))
      lenders.emplace_back(active.share, active.window);
    lends_in_group |= in_one_group(lane, its);
  }
  // Without a lender, the job starts out of turn only within the limits of its queue.
  const bool lacks_place = lenders.empty() && queues_.room(*lane.queue) == 0;
  if (lacks_place || !queues_.may_borrow(lane, job->number, lends_in_group))
    return wait_for_place(run, job, lenders);
  if (waiting_.timers().is_set_aside(job->number) || !active_.has_room()) return;
  if (finisher_.end_if_stopped(turn, job) || storage_.workflows().facts().holds_back(*job)) return;
  if (!sender_.may_start(turn, job)) return;
  Window* window = choose_window(lane, lenders, *job);
  window != nullptr ? start(turn, run, job, lenders, *window) : waits_.set_borrower(run, job);
}

// Another job would get the next free place, so this job asks for its credit now, and is tried
// again in every turn.
void PlaceLender::wait_for_place(std::uint64_t run, const JobPtr& job, const Lenders& lenders) {
  const Lane& lane = queues_.lane(job->lane);
  const bool is_stopped = lane.queue->spec.suspended || !lane.queue->halted.empty();
  if (is_stopped || !is_next_in_order(lane, job->number)) return;
  choose_window(lane, lenders, *job);
  waits_.set_lending_due();
  waits_.set_borrower(run, job);
}

void PlaceLender::start(Turn& turn, std::uint64_t run, const JobPtr& job, const Lenders& lenders,
                        Window& window) {
  Lane& lane = queues_.lane(job->lane);
  const Place place = lane.head.job == job->number ? lane.head : Place{job->number, job->number};
  waiting_.remove(*job);
  queues_.borrow(lane);
  if (lenders.empty()) queues_.repay(lane);
  dispatcher_.resume();
  sender_.dispatch(turn, job, place, lane, window, kAwaitedUrgency, 0);
  waits_.set_runner(run, job->number);
  auto& wait = *waits_.find(run);
  wait.lends_in_queue = !lenders.empty();
  wait.lends_at_node = std::ranges::count(lenders, window.share, &Lenders::value_type::first) > 0;
  if (wait.lends_at_node) --window.share->held;
  for (Window* each : window.share->windows) dispatcher_.changed(*each);
}

// Null if no window has credit, or if the job would wait for a slot although a lent slot is free.
// Then the windows that could take the job are asked for credit.
Window* PlaceLender::choose_window(const Lane& lane, const Lenders& lenders, const Job& job) {
  const WorkerNeeds needs{.tried = job.extended->tried};
  const bool reroutes = !needs.tried.empty() && !waiting_.rerouted().untried(lane, needs).empty();
  Window* best = nullptr;
  std::vector<Window*> without_credit;
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.queue != lane.queue || !window.open() || window.share->most == 0 ||
        !window.ready_set->topics.matches(lane.topic) ||
        (reroutes && has_tried(needs.tried, window))) {
      continue;
    }
    const bool at_node = std::ranges::count(lenders, window.share, &Lenders::value_type::first) > 0;
    const bool has_place = window.room_in_queue() > 0 ||
                           std::ranges::count(lenders, &window, &Lenders::value_type::second) > 0 ||
                           (at_node && window.held() < lane.queue->spec.hwm);
    if (!has_place) continue;
    if (!has_unused_credit(window)) {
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

// --- Finding the borrower: the awaited job or, in an order, the first of the jobs ahead of it.

void PlaceLender::search(Turn& turn, std::uint64_t run) {
  auto& wait = *waits_.find(run);
  if (wait.looking || wait.runner != 0 || waits_.borrowers().contains(run)) return;
  const JobId id = wait.awaited;
  const auto use = while_waiting(run, &PlaceLender::found_awaited);
  if (const auto job = storage_.find_memory_job(id)) return use(turn, job);
  storage_.look_up(id, [this, use](Turn& later, const Result<Lookups::Found>& found) {
    if (found && found->job) return fetcher_.fetch(later, found->job->number, use);
    use(later, fail(Code::kNotFound, "it is not here"));
  });
}

// Calls `use` with the job that was read, or with null, unless the wait has ended meanwhile.
JobFetcher::Fetched PlaceLender::while_waiting(std::uint64_t run, Found use) {
  auto& wait = *waits_.find(run);
  wait.looking = true;
  return [this, run, use, id = wait.awaited](Turn& turn, const Result<JobPtr>& job) {
    auto* still = waits_.find(run);
    if (still == nullptr || still->awaited != id || !std::exchange(still->looking, false)) return;
    (this->*use)(turn, run, job.value_or(nullptr));
  };
}

void PlaceLender::found_awaited(Turn& turn, std::uint64_t run, const JobPtr& job) {
  auto& wait = *waits_.find(run);
  // Any job may be a part of a waiting parent, just as any job may be needed at another owner.
  const bool absent = job == nullptr || job->waits();
  waits_.set_absent(run, absent);
  wait.awaited_queue = nullptr;
  if (absent || is_terminal(job->state)) return;
  const Lane& lane = queues_.lane(job->lane);
  const bool runs = active_.contains(job->number), delayed = waiting_.is_delayed(turn, *job);
  if (runs || (!lane.in && !delayed)) wait.awaited_queue = lane.queue;
  const auto holds_up = [&](std::uint64_t other) {
    return runs ? other == job->number : in_one_group(lane, active_.lane_of(other));
  };
  if (lane.strict() && std::ranges::any_of(waits_.chain_above(run), holds_up)) {
    const Dispatch& dispatch = *active_.at(run).job->dispatch;
    return turn.send(dispatch.consumer, wire::Lane::kControl,
                     to_message(Order{.number = run, .token = dispatch.token, .behind = job->id}));
  }
  if (job->pauses() && waiting_.contains(*job) && delayed) {
    waits_.set_lending_due();
    return waits_.set_borrower(run, job);
  }
  if (runs || !lane.strict()) return set_borrower(turn, run, job);
  const Lane* first = lane.in->next;
  if (first == nullptr || delayed) return;
  const auto number = first->waiting.front().job;
  if (number == job->number) return set_borrower(turn, run, job);
  fetcher_.fetch(turn, number, while_waiting(run, &PlaceLender::set_borrower));
}

void PlaceLender::set_borrower(Turn& turn, std::uint64_t run, const JobPtr& job) {
  if (job == nullptr) return;
  if (active_.contains(job->number)) return waits_.set_runner(run, job->number);
  if (!waiting_.is_ready(turn, *job)) return;
  waits_.set_borrower(run, job);
  waits_.set_lending_due();
}

// --- Other jobs for the slots that are idle until a retry.

void PlaceLender::fill_idle_slots(Turn& turn, const std::set<WindowKey>& windows) {
  std::set<std::string_view> parents;
  for (const auto run : waits_.waiters()) parents.insert(active_.lane_of(run).topic);
  for (const auto& key : windows) {
    Window& window = *dispatcher_.find(key);
    while (is_held_back_by_waits(window, queues_) && start_other_job(turn, window, parents)) {
    }
  }
}

bool PlaceLender::start_other_job(Turn& turn, Window& window,
                                  const std::set<std::string_view>& parents) {
  Lane* lane = first_lane_without(*window.ready_set, parents);
  if (lane == nullptr) return false;
  if (!has_unused_credit(window)) {
    window.borrows = true;
    dispatcher_.changed(window);
    return false;
  }
  const auto number = lane->rank.place.job;
  if (!waiting_.cache().peek(number)) {  // Only the next jobs of a ready set are read ahead.
    if (!fetcher_.is_fetching(number)) read_into_cache(turn, number);
    return false;
  }
  Window* served = sender_.assign(turn, *window.ready_set, *lane, window);
  if (served != nullptr) dispatcher_.served(*served);
  return served != nullptr;
}

void PlaceLender::read_into_cache(Turn& turn, std::uint64_t number) {
  fetcher_.fetch(turn, number, [this](Turn& later, const Result<JobPtr>& job) {
    if (!job) return waits_.set_lending_due(false);  // The next report leads to another try.
    if (!waiting_.is_ready(later, **job)) return;
    waiting_.cache().forget((*job)->number);  // A read that is under way would bring a second copy.
    waiting_.cache().keep(*job);
  });
}

}  // namespace headrace::job
