// The invariants of the owner side and the consumer side of jobs.
#include <algorithm>

#include "core/base/invariant.h"
#include "core/job/consumer/job_intake.h"
#include "core/job/owner/job_owner.h"

namespace headrace::job {
namespace {

// The recounted figures of a lane set or a queue.
struct JobTotals {
  std::uint64_t unfinished = 0, waiting = 0, running = 0;

  void add(std::uint64_t more_unfinished, std::uint64_t more_waiting, std::uint64_t more_running) {
    unfinished += more_unfinished;
    waiting += more_waiting;
    running += more_running;
  }
  bool match(const auto& counted) const {
    return unfinished == counted.unfinished && waiting == counted.waiting &&
           running == counted.running;
  }
};

// `regrouped`: the lane follows the present options of its queue.
void lane_invariants(const Lane& lane, bool regrouped) {
  const auto waiting = lane.waiting.size();
  HEADRACE_INVARIANT(lane.unfinished >= waiting + lane.running + lane.pausing,
                     "The waiting, running and pausing jobs of a lane are unfinished jobs.");
  HEADRACE_INVARIANT(lane.head == (waiting == 0 ? Place{} : lane.waiting.front()),
                     "The head of a lane is its first waiting job.");
  HEADRACE_INVARIANT(lane.offered == 0 || lane.rank.place == lane.head,
                     "A lane that offers jobs is ranked by its head.");
  if (!lane.in) {
    HEADRACE_INVARIANT(lane.offered == waiting, "A lane without a group offers all waiting jobs.");
    return;
  }
  const Group& group = *lane.in;
  HEADRACE_INVARIANT(lane.offered <= waiting && (lane.offered > 0) == (group.next == &lane),
                     "Only the next lane of a group offers jobs, and only waiting jobs.");
  HEADRACE_INVARIANT(waiting == 0 || group.heads.first().lane == &lane ||
                         group.heads.after({lane.head.place, lane.head.job - 1}).lane == &lane,
                     "A group knows the head of each of its lanes.");
  if (!regrouped) return;
  HEADRACE_INVARIANT(group.queue == lane.queue, "A lane's group belongs to the lane's queue.");
  HEADRACE_INVARIANT(
      lane.busy == lane.running + lane.holding + (lane.strict() ? lane.pausing : 0) &&
          lane.busy <= group.busy,
      "A group counts the running jobs of a lane, and in an order its pauses too.");
  const auto most = std::max<std::uint64_t>(lane.queue->spec.shape.per_key, 1);
  HEADRACE_INVARIANT(lane.offered == 0 || group.busy + lane.offered <= most,
                     "A group offers no more jobs than it has free places.");
  HEADRACE_INVARIANT(waiting == 0 || places_taken_in(group) >= most || group.next != nullptr,
                     "A group with a free place offers a waiting job.");
}

void lane_set_invariants(const LaneSet& lane_set, bool reshaping) {
  JobTotals totals;
  std::uint64_t offered = 0;
  for (std::size_t index = 0; index < lane_set.lanes.size(); ++index) {
    const Lane& lane = *lane_set.lanes[index];
    HEADRACE_INVARIANT(&lane.lane_set == &lane_set && lane.index == index,
                       "A lane knows its lane set and its index there.");
    lane_invariants(lane, !reshaping && index >= lane_set.outdated);
    totals.add(lane.unfinished, lane.waiting.size(), lane.running);
    offered += lane.offered;
  }
  HEADRACE_INVARIANT(totals.match(lane_set) && offered == lane_set.offered,
                     "The counts of a lane set are the sums over its lanes.");
  const auto& first = lane_set.ready.first();
  HEADRACE_INVARIANT(
      (first.lane != nullptr) == (offered > 0) &&
          (lane_set.heads.first().lane != nullptr) == (totals.waiting > 0),
      "A lane set lists a lane exactly if the lane set has offered or waiting jobs.");
  if (first.lane == nullptr) return;
  for (const ReadySet* ready_set : lane_set.ready_sets) {
    const auto at = ready_set->ready.find(first.key);
    HEADRACE_INVARIANT(at != ready_set->ready.end() && at->second == first.lane,
                       "Each ready set of a lane set lists the lane set's first ready lane.");
  }
}

void ready_set_invariants(const ReadySet& ready_set) {
  std::uint64_t offered = 0;
  for (const auto& [rank, lane] : ready_set.ready) offered += lane->lane_set.offered;
  HEADRACE_INVARIANT(ready_set.offered == offered,
                     "A ready set offers the jobs that its lane sets offer.");
  HEADRACE_INVARIANT(
      ready_set.closed ? ready_set.sweeps > 0
                       : ready_set.queue->ready_sets.contains(ready_set.number),
      "An open ready set is listed in its queue, and a closed ready set awaits a sweep.");
}

// The dispatches in the window of one consumer, recounted.
struct WindowTotals {
  const Window* window = nullptr;
  std::uint64_t leaving = 0, recorded = 0, sent = 0;
  std::size_t bytes = 0;
};

void compare_window(const WindowTotals& totals) {
  const Window& window = *totals.window;
  HEADRACE_INVARIANT(window.leaving == totals.leaving + totals.recorded &&
                         window.recorded.size() == totals.recorded,
                     "A window counts its dispatches that wait for a commit or for credit.");
  HEADRACE_INVARIANT(window.sender.flights() == totals.sent,
                     "A window has one item in flight for each sent dispatch.");
  auto bytes = totals.bytes;
  for (const auto& [item, size] : window.large) bytes += size;
  HEADRACE_INVARIANT(window.bytes == bytes,
                     "A window counts the bytes of unsent jobs and of large jobs in flight.");
}

}  // namespace

// --- The parts of the owner.

void Queues::invariants() const {
  struct Recount {
    JobTotals jobs;
    std::size_t lane_sets = 0, outdated = 0;
  };
  std::vector<Recount> recounts(queues_.size());
  std::size_t bundled = 0, regrouping = 0;
  for (const auto& [name, lane_set] : lane_sets_) {
    HEADRACE_INVARIANT(!lane_set.lanes.empty() && lane_set.outdated <= lane_set.lanes.size(),
                       "A lane set has lanes, and only its own lanes are outdated.");
    HEADRACE_INVARIANT(
        reshaping() || (lane_set.shapes == shapes_ && lane_set.layout == lane_set.queue->layout),
        "After a sweep, each lane set follows the present table of queues.");
    lane_set_invariants(lane_set, reshaping());
    Recount& recount = recounts[lane_set.queue->number];
    recount.jobs.add(lane_set.unfinished, lane_set.waiting, lane_set.running);
    ++recount.lane_sets;
    recount.outdated += lane_set.outdated;
    bundled += lane_set.lanes.size();
    regrouping += lane_set.outdated > 0 ? 1 : 0;
  }
  HEADRACE_INVARIANT(bundled == lanes(), "Each lane belongs to one lane set.");
  HEADRACE_INVARIANT(regrouping == regrouping_.size(),
                     "Exactly the lane sets with outdated lanes are being regrouped.");
  std::uint64_t waiting = 0;
  for (const Queue& queue : queues_) {
    const Recount& recount = recounts[queue.number];
    HEADRACE_INVARIANT(recount.jobs.match(queue) && recount.lane_sets == queue.lane_sets &&
                           recount.outdated == queue.outdated,
                       "The counts of a queue are the sums over its lane sets.");
    HEADRACE_INVARIANT(queue.borrowers + queue.sharers <= queue.running,
                       "Only running jobs borrow or share a place.");
    waiting += queue.waiting;
  }
  HEADRACE_INVARIANT(waiting_ == waiting, "The count of waiting jobs is the sum over the queues.");
  for (const auto& [number, ready_set] : ready_sets_) ready_set_invariants(ready_set);
}

void Dispatcher::invariants() const {
  std::size_t open = 0, free = 0;
  for (const auto& [key, window] : windows_) {
    window.sender.invariants();
    HEADRACE_INVARIANT(std::ranges::count(window.share->windows, &window) == 1,
                       "A window is listed once in its node's share of the queue.");
    HEADRACE_INVARIANT(
        std::ranges::count(window.consumer->windows, &window) == 1 &&
            window.consumer->kept.has_value() == kept_.contains({key.node, key.consumer}),
        "A window is listed once at its consumer, which knows its kept slots.");
    HEADRACE_INVARIANT(!window.changed || std::ranges::count(changed_, key) > 0,
                       "A changed window is listed for the end of the turn.");
    HEADRACE_INVARIANT(window.ready_set != nullptr || !window.free,
                       "A retired window gets no jobs.");
    if (window.ready_set == nullptr) continue;
    HEADRACE_INVARIANT(!window.ready_set->closed && window.ready_set->queue == window.queue,
                       "A window takes jobs from an open ready set of its own queue.");
    ++open;
    free += window.free ? 1 : 0;
  }
  for (const auto& [number, takers] : takers_) {
    HEADRACE_INVARIANT(!takers.windows.empty(), "A ready set is closed with its last window.");
    open -= takers.windows.size();
    free -= takers.free.size();
    for (const auto& [order, window] : takers.free) {
      HEADRACE_INVARIANT(
          window->free && window->order == order && window->ready_set->number == number,
          "A window with credit is listed at its ready set, under its present order.");
    }
  }
  HEADRACE_INVARIANT(
      open == 0 && free == 0,
      "The ready sets list every window that is not retired, and every free window.");
}

void DelayedSet::invariants() const {
  HEADRACE_INVARIANT(
      parked_.size() == by_time_.size() && unparked_.size() == unparked_by_time_.size(),
      "The indexes by time are as long as the tables of parked and unparked jobs.");
  for (const auto& [segment, parked] : parked_) {
    HEADRACE_INVARIANT(!parked.jobs.empty() && by_time_.contains({parked.soonest, segment}),
                       "A parked segment has jobs, and is indexed by its earliest time.");
  }
  for (const auto& [job, due] : unparked_) {
    HEADRACE_INVARIANT(unparked_by_time_.contains({due, job}),
                       "A job that is being looked up is indexed by its time.");
  }
}

void ReadAhead::invariants() const {
  std::size_t added = 0, read = 0;
  for (const auto& [number, held] : held_) (held.pool == &added_ ? added : read) += held.bytes;
  HEADRACE_INVARIANT(added_.bytes == added && read_.bytes == read,
                     "Each pool of cached jobs counts the bytes of its jobs.");
  HEADRACE_INVARIANT(reading_ || ended_.empty(), "Ended jobs are remembered only during a read.");
}

void Waits::invariants() const {
  std::size_t with_runner = 0;
  for (const auto& [run, wait] : waits_) {
    HEADRACE_INVARIANT(wait.runner == 0 ? !wait.lends_in_queue && !wait.lends_at_node
                                        : by_runner_.contains({wait.runner, run}),
                       "A waiting run lends its place only to a runner, and is indexed by it.");
    HEADRACE_INVARIANT(waiters_.contains(run), "A waiting run is among the runs that have waited.");
    with_runner += wait.runner != 0 ? 1 : 0;
  }
  for (const auto& [run, job] : borrowers_) {
    HEADRACE_INVARIANT(waits_.contains(run) && by_borrower_.contains({job->number, run}),
                       "A borrower belongs to a waiting run, and is indexed by its number.");
  }
  HEADRACE_INVARIANT(by_runner_.size() == with_runner && by_borrower_.size() == borrowers_.size(),
                     "The indexes of runners and borrowers have no further entries.");
  for (const auto run : due_) {
    HEADRACE_INVARIANT(waits_.contains(run), "Only a waiting run is due for a look at its job.");
  }
}

// --- The owner. docs/internals/jobs.md draws the stages and flags of a dispatch.

void JobOwner::invariants() const {
  queues_.invariants();
  dispatcher_.invariants();
  storage_.invariants();
  active_.invariants();
  waiting_.invariants();
  health_.invariants();
  admission_.invariants();
  add_stager_.invariants();
  result_stager_.invariants();
  applier_.invariants();
}

void JobStorage::invariants() const {
  memory_jobs_.invariants();
  workflows_.invariants();
  journal_.segments().invariants();
}

void Leases::invariants() const {
  for (const auto& [whose, until] : deadlines_) {
    HEADRACE_INVARIANT(next_check_ <= until,
                       "The lease timer fires by the deadline of each detached dispatch.");
  }
  for (const auto& [number, job] : lapsed_) {
    HEADRACE_INVARIANT(!is_terminal(job->state) && job->extended->lapsed.token != wire::Token{},
                       "A lapsed dispatch is remembered with its token, for an unfinished job.");
  }
}

void ActiveJobs::invariants() const {
  leases_.invariants();
  waits_.invariants();
  for (const auto& [number, active] : jobs_) dispatch_invariants(number, active);
  stage_invariants();
  place_invariants();
}

void ActiveJobs::dispatch_invariants(std::uint64_t number, const ActiveJob& active) const {
  const Job& job = *active.job;
  HEADRACE_INVARIANT(job.number == number && job.dispatch && !is_terminal(job.state),
                     "An active job is unfinished and has a dispatch.");
  HEADRACE_INVARIANT(
      std::ranges::count_if(job.delivery_log->entries, &JobDelivery::counted) <= job.attempts,
      "Each logged delivery that counts is one of the job's failed attempts.");
  const Lane& lane = queues_.lane(job.lane);
  HEADRACE_INVARIANT(lane.running > 0 && (lane.topic.empty() || lane.priority == job.priority),
                     "An active job counts in its lane, and has that lane's priority.");
  const bool detached = active.stage == ActiveJob::Stage::kDetached;
  HEADRACE_INVARIANT(detached == (active.window == nullptr),
                     "A dispatch has a window unless it is detached.");
  if (detached) {
    HEADRACE_INVARIANT(leases_.has_deadline(job), "A detached dispatch has a deadline.");
  } else {
    const Window& window = *active.window;
    HEADRACE_INVARIANT(
        job.dispatch->token.life == token_life_ &&
            job.dispatch->consumer_incarnation == window.life &&
            job.dispatch->consumer_number == window.key.consumer,
        "A dispatch in a window was made in this life, and names that window's consumer.");
  }
  if (active.stage < ActiveJob::Stage::kSent) {
    HEADRACE_INVARIANT(!active.may_run, "A job that was not sent cannot be running.");
  } else {
    HEADRACE_INVARIANT(active.may_run || job.extended->asks(),
                       "A job that has left may run, unless it must ask the owner first.");
  }
  HEADRACE_INVARIANT(!active.early || active.stage != ActiveJob::Stage::kLeaving,
                     "An early dispatch does not wait for its commit.");
  HEADRACE_INVARIANT(!active.revoked || (detached && active.may_run),
                     "Only a detached job that may be running is revoked.");
  HEADRACE_INVARIANT(!(active.revoked || job.extended->ends_as) || ordered_.contains(number),
                     "The consumer of a revoked or stopped job is told so repeatedly.");
  HEADRACE_INVARIANT(!job.extended->kill_at || job.extended->ends_as,
                     "Only a job that has been stopped is killed.");
}

// What each stage holds, against the counts of the owner and its windows.
void ActiveJobs::stage_invariants() const {
  std::vector<WindowTotals> windows;
  windows.reserve(dispatcher_.all().size());
  for (const auto& [key, window] : dispatcher_.all()) windows.push_back({&window});
  std::size_t detached = 0, leaving_bytes = 0;
  for (const auto& [number, active] : jobs_) {
    if (active.stage == ActiveJob::Stage::kDetached) {
      ++detached;
      continue;
    }
    const auto totals = std::ranges::find(windows, active.window, &WindowTotals::window);
    HEADRACE_INVARIANT(totals != windows.end(), "A window lasts as long as its dispatches.");
    if (active.stage == ActiveJob::Stage::kSent) {
      ++totals->sent;
      continue;
    }
    totals->bytes += active.bytes;
    ++(active.stage == ActiveJob::Stage::kLeaving ? totals->leaving : totals->recorded);
    if (active.stage == ActiveJob::Stage::kLeaving) leaving_bytes += active.bytes;
  }
  for (const WindowTotals& totals : windows) compare_window(totals);
  HEADRACE_INVARIANT(leaving_bytes_ == leaving_bytes,
                     "The owner counts the bytes of the jobs that wait for a commit or a read.");
  HEADRACE_INVARIANT(leases_.detached_count() == detached,
                     "Only detached dispatches have a deadline.");
  for (const auto number : ordered_) {
    HEADRACE_INVARIANT(contains(number) && orders_at_ != kNever,
                       "Orders are repeated by a timer, and only for active jobs.");
  }
}

// The places that dispatches take under the limits of their queues and nodes.
void ActiveJobs::place_invariants() const {
  std::uint64_t running = 0, borrowers = 0, sharers = 0;
  for (const Queue& queue : queues_.all()) {
    running += queue.running;
    borrowers += queue.borrowers;
    sharers += queue.sharers;
  }
  HEADRACE_INVARIANT(running == jobs_.size(), "The queues count each active job as running.");
  std::map<std::uint64_t, std::uint64_t> in_place;
  for (const auto& [number, active] : jobs_) {
    if (active.shared_place != 0) ++in_place[active.shared_place];
  }
  HEADRACE_INVARIANT(in_place.size() == shared_places_.all().size(),
                     "A shared place lasts as long as its jobs.");
  for (const auto& [id, place] : shared_places_.all()) {
    HEADRACE_INVARIANT(place.jobs == in_place[id], "A shared place counts its jobs.");
    sharers -= place.queue != nullptr ? place.jobs - 1 : 0;
  }
  HEADRACE_INVARIANT(sharers == 0,
                     "The queues count all but one job of each shared place as sharers.");
  std::vector<const Share*> lent;
  for (const auto& [run, wait] : waits_.all()) {
    HEADRACE_INVARIANT(jobs_.contains(run) && (wait.runner == 0 || jobs_.contains(wait.runner)),
                       "A waiting run and its runner are active jobs.");
    borrowers -= wait.lends_in_queue ? 1 : 0;
    if (wait.lends_at_node) lent.push_back(jobs_.at(wait.runner).share);
  }
  for (const auto run : waits_.waiters())
    HEADRACE_INVARIANT(jobs_.contains(run), "Only an active job keeps a slot.");
  HEADRACE_INVARIANT(borrowers == 0, "The queues count one borrower for each lent place.");
  for (const auto& [whose, share] : dispatcher_.shares()) {
    std::uint64_t held = 0;
    for (const auto& [number, active] : jobs_) held += active.share == &share ? 1 : 0;
    HEADRACE_INVARIANT(
        share.held + static_cast<std::uint64_t>(std::ranges::count(lent, &share)) == held,
        "A node's share of a queue counts the node's dispatches, except in borrowed places.");
    running -= held;
  }
  HEADRACE_INVARIANT(running == 0, "A share lasts as long as its dispatches.");
}

void OutgoingJobs::invariants() const {
  std::uint64_t sent = 0;
  for (const auto& [lane, jobs] : by_lane_) sent += jobs;
  HEADRACE_INVARIANT(sent == jobs_.size(), "Each transferred job is counted for its lane.");
}

void JobTimers::invariants() const {
  for (const DelayedSet* set : {&by_wall_, &by_store_clock_, &expiring_}) set->invariants();
}

// No job waits for a worker that will never be asked.
void ReroutedJobs::invariants() const {
  for (const auto& [queue, jobs] : by_queue_) {
    HEADRACE_INVARIANT(
        jobs.size() <= limits::kReroutedJobs &&
            (jobs.empty() || queues_.all()[queue].halted.empty()),
        "A queue has a limited number of rerouted jobs, and none while it is halted.");
    for (const auto& [number, job] : jobs) {
      HEADRACE_INVARIANT(!job.needs.tried.empty(), "A rerouted job was tried.");
    }
    if (jobs.empty() || reviews_due_.contains(queue)) continue;
    const Entry& first = jobs.begin()->second;
    const auto will_be_asked = [&, number = queue](const auto& one) {
      const Window& window = one.second;
      const bool may_try = first.needs.is_untried(window);
      return one.first.queue == number && (window.changed || (window.sought && may_try));
    };
    HEADRACE_INVARIANT(std::ranges::any_of(dispatcher_.all(), will_be_asked),
                       "A worker that has not tried a rerouted job is asked for credit.");
  }
}

// Each unfinished job is in exactly one of the owner's tables.
void WaitingJobs::invariants() const {
  cache_.invariants();
  timers_.invariants();
  rerouted_.invariants();
  outgoing_.invariants();
  std::uint64_t found =
      queues_.waiting() + active_.all().size() + timers_.delayed_jobs() + rerouted_.size();
  for (const auto& [number, left_lane] : outgoing_.all()) {
    HEADRACE_INVARIANT(!active_.contains(number), "A job that is being transferred is not active.");
    found += left_lane ? 1 : 0;
  }
  for (const auto& [number, active] : active_.all()) {
    HEADRACE_INVARIANT(!timers_.is_set_aside(number), "A job that is set aside is not active.");
  }
  std::uint64_t unfinished = 0, parents = 0;
  for (const Queue& queue : queues_.all()) {
    unfinished += queue.unfinished;
    parents += queue.parents;
    if (rerouted_.of(queue) == nullptr) continue;
    for (const auto& [number, job] : *rerouted_.of(queue)) {
      HEADRACE_INVARIANT(!active_.contains(number) && !timers_.is_set_aside(number),
                         "A rerouted job is neither active nor set aside.");
    }
  }
  HEADRACE_INVARIANT(parents == storage_.workflows().waiting_parents(),
                     "The queues count the jobs that wait for their parts.");
  HEADRACE_INVARIANT(
      unfinished == found + parents,
      "Each unfinished job is waiting, active, delayed, rerouted, a parent or being transferred.");
}

// No pause lasts for ever.
void HealthMonitor::invariants() const {
  for (const auto& [key, window] : dispatcher_.all()) {
    HEADRACE_INVARIANT(!window.slowdown.active() || next_resume_ != kNever,
                       "The pause timer reviews each slowed worker.");
    if (!window.health.paused()) continue;
    HEADRACE_INVARIANT(next_resume_ <= window.health.paused_until(),
                       "The pause timer fires by the end of each pause.");
    HEADRACE_INVARIANT(window.health.failures_in_a_row() >= limits::kFailuresBeforePause,
                       "A paused worker has failed many jobs in a row.");
  }
}

// --- The consumers.

void JobIntake::invariants() const {
  std::size_t runs = 0;
  for (const auto& [number, consumer] : consumers_) {
    consumer_invariants(consumer);
    runs += consumer.running + consumer.lent;
  }
  HEADRACE_INVARIANT(runs == running_.size(), "A consumer lasts as long as its runs.");
  for (const auto& [run, watched] : watched_) {
    const auto at = running_.find(run);
    HEADRACE_INVARIANT(at != running_.end() && !at->second.refused,
                       "A watched run exists, and its owner has not refused it.");
    HEADRACE_INVARIANT(!watched.asking || at->second.job->terms->asks(),
                       "A run asks before it begins only if its terms say so.");
    HEADRACE_INVARIANT(watched.asking || watched.begin_at == kNever,
                       "Only a run that has not begun waits for its queue's rate.");
    HEADRACE_INVARIANT(
        next_watch_ <= std::min({watched.report_at, watched.fail_at, watched.begin_at}),
        "The watch timer fires no later than the next deadline of a watched run.");
  }
  std::map<wire::Token, unsigned> places;
  for (const auto& [run, running] : running_) {
    if (const auto place = running.job->shared_place()) ++places[*place];
    HEADRACE_INVARIANT(next_begin_by_ <= running.begin_by,
                       "A timer fires by the deadline of each start.");
    HEADRACE_INVARIANT(
        !running.job->terms->fenced || running.refused || watched_.contains(run) ||
            running.begin_by != kNever || past_deadline_.contains(run),
        "A run that must stop without its owner is watched, or will be at its deadline.");
  }
  HEADRACE_INVARIANT(places == places_, "The runs of each shared place are counted.");
  owners_.invariants();
}

void OwnerExchange::invariants() const {
  for (const auto& [token, completion] : completions_) {
    HEADRACE_INVARIANT(token == completion.job->token, "A completion is kept under its token.");
    HEADRACE_INVARIANT(next_repeat_ <= completion.repeat,
                       "The repeat timer fires no later than a completion is due again.");
    HEADRACE_INVARIANT(completion.repeat != kNever ||
                           (completion.blob != 0 && sends_large(completion.job->from.node)),
                       "A completion is held back only behind a large result for the same owner.");
  }
}

void JobIntake::consumer_invariants(const Consumer& consumer) const {
  consumer.window.invariants();
  unsigned working = 0, lending = 0, refused = 0;
  for (const auto& [run, running] : running_) {
    if (running.consumer != consumer.number) continue;
    HEADRACE_INVARIANT(!running.refused || running.stopping, "A refused run is told to stop.");
    HEADRACE_INVARIANT(!running.overdue || (running.late && running.refused),
                       "An overdue run is past its time limit, and its end is not reported again.");
    ++(running.waits ? lending : working);
    refused += running.refused ? 1 : 0;
  }
  HEADRACE_INVARIANT(consumer.running == working && consumer.lent == lending,
                     "A consumer counts its working runs and its waiting runs.");
  const auto held = consumer.waiting.size() + working + lending;
  const auto occupancy = consumer.window.occupancy();
  HEADRACE_INVARIANT(occupancy <= held && occupancy + refused >= held,
                     "A window counts its consumer's jobs, except possibly the refused runs.");
  HEADRACE_INVARIANT(!consumer.stopped || consumer.waiting.empty(),
                     "A stopped consumer has handed back its waiting jobs.");
}

}  // namespace headrace::job
