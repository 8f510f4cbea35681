#include "core/job/owner/job_owner.h"

#include <algorithm>

#include "core/base/timers/leases.h"

namespace headrace::job {
namespace {

// A member that lives is met sooner: it is dialled at the start, and dials this node itself.
constexpr std::chrono::seconds kMetWithin{5};

Millis time_to_return(bool is_leaf) { return is_leaf ? timers::kLeavesReturnWithin : kMetWithin; }

// About as much as finishing a job writes anyway.
constexpr std::size_t kSmallOutcome = 256;

OutcomeRoom::Size size_of_outcome(const Job& job, const wire::JobDone& done) {
  OutcomeRoom::Size size{.lasting = 2 * done.outputs};  // Rows are larger than the encoded jobs.
  const std::uint64_t bytes = done.result.size() - done.outputs + done.error.size() +
                              done.traceback.size() + done.notes.size();
  if (!job.stored() || bytes <= kSmallOutcome) return size;
  const bool succeeds = static_cast<JobEnd::Kind>(done.end) == JobEnd::Kind::kOk;
  if (succeeds && (job.link->key.is_zero() || bytes <= job.payload_bytes)) {
    size.passing = bytes;
  } else {
    size.lasting += 2 * bytes;  // The parent's outcome or the list of errors has a copy.
  }
  return size;
}

// A handler that has succeeded before its deadline still counts.
bool discards_outcome(const Job& job, const wire::JobDone& done) {
  const ExtendedState& state = *job.extended;
  return state.ends_as &&
         (!done.in_time || state.stop_cause != FactKind::kDeadline || state.was_told_to_end);
}

}  // namespace

JobOwner::JobOwner(Random& random, OwnerConfig config, Finished finished)
    : random_(random),
      config_(std::move(config)),
      finisher_(storage_, queues_, dispatcher_, fetcher_, waiting_, nodes_, notifier_, std::move(finished)) {
  finisher_.before_failure([this](Turn& turn, const Job& job) { failure_hooks_.add_jobs(turn, job); });
}

Result<void> JobOwner::open(Turn& turn, const Snapshot& snapshot) {
  Journal& journal = storage_.journal();
  JobReader reader(snapshot);
  bool nameless = false;
  const Journal::Found found{[&](LaneNumber lane, const LaneName& name) {
                               queues_.restore(lane, name);
                               nameless |= name.topic.empty();
                             },
                             [&](const Standing& job) { restore(turn, reader, job); },
                             [&](const Standing& job) {
                               const auto whole = reader.job(job.number).value_or(nullptr);
                               whole ? workflows().on_added(*whole) : workflows().on_found(job);
                             }};
  if (auto opened = journal.open(turn, snapshot, config_.self, found); !opened) return opened;
  queues_.restored();
  if (nameless) {
    turn.note(LogCode::warning("job.topic_lost"),
              "some jobs lost their topic in a power loss; they are listed without a topic and will "
              "never run; add them again with new ids");
  }
  if (auto swept = journal.sweep(turn, snapshot, active_.leases().detached()); !swept) return swept;
  if (auto opened = storage_.unique_keys().open(snapshot); !opened) return opened;
  if (auto opened = admission_.caller_order().open(snapshot); !opened) return opened;

  if (auto opened = storage_.workflows().open(turn, snapshot); !opened) return opened;
  const StoreId& store = journal.numbers().store();
  // The chance in it is for copies of the files, which begin the same view once more.
  active_.set_token_life((store.high() & ~0ULL << 32) | random_.next() >> 32 | 1);
  outcomes_.expect_workers_until(turn.mono + time_to_return(journal.worker_names().has_leaves()));
  consumers_.on_restarted(turn, config_.self, config_.incarnation, config_.reopened);
  consumers_.check_leases(turn);
  finisher_.failed_keys().rebuild(turn);
  return {};
}

void JobOwner::restore(Turn& turn, JobReader& reader, const Standing& job) {
  Lane* lane = queues_.find(job.lane);
  JobPtr whole;
  const bool lapsed = !job.dispatch && job.extended->lapsed.token != wire::Token{};
  if (lane == nullptr || job.dispatch || lapsed || job.in_workflow()) {
    auto read = reader.job(job.number);
    // One that cannot be read must not stop the others.
    if (!read) {
      turn.found_damage();
      turn.note(LogCode::warning("job.record_unreadable"), read.error().message);
    }
    whole = read.value_or(nullptr);
  }
  if (lane == nullptr) {
    lane = &queues_.restore(job.lane, whole ? whole->lane_name() : LaneName{});
    if (whole) Journal::put_lane(turn, lane->number, lane->name());
  }
  if (!job.waits() && job.attempts + job.extended->silent_ends > 0)
    lane->lane_set.progress.note_unsuccessful(job.number);
  if (job.extended) waiting_.timers().watch_expiry(turn, job, true);
  if (job.in_workflow()) whole ? workflows().on_added(*whole) : workflows().on_found(job);
  if (job.in_workflow() && whole) storage_.journal().segments().workflows().add(*whole);
  if (lapsed && whole) {
    whole->drop_bulk();
    active_.leases().remember_lapsed(whole);
  }
  if (job.dispatch && whole) {
    ++lane->unfinished;
    ++lane->running;
    whole->drop_bulk();
    const auto place = job.extended->ahead ? place_ahead(job).place : job.number;
    const bool is_at_leaf = storage_.journal().worker_names().is_leaf(job.dispatch->consumer);
    const auto until = turn.mono + std::min(time_to_return(is_at_leaf), job.extended->lease);
    active_.add_detached(turn, whole, place, until).may_run = !job.extended->alone || job.extended->granted;
  } else if (job.waits()) {
    ++lane->unfinished;
    if (job.holds_key()) ++lane->holding;
    Queues::add_parent(*lane);
  } else if (job.before_due(turn.wall, time(turn))) {
    ++lane->unfinished;
    if (job.pauses()) ++lane->pausing;
    waiting_.timers().delay(turn, job, true);
  } else if (job.extended && job.extended->ahead) {
    ++lane->unfinished;
    lane->waiting.put_back(place_ahead(job));
  } else {
    queues_.restore_waiting(job.lane, job.number);
  }
}

void JobOwner::set_queues(Turn& turn, const QueueTablePtr& table) {
  active_.dissolve_places();  // Runs may change their queues.
  waiting_.rerouted().return_all_to_lanes();
  const auto before = queues_.table();
  storage_.journal().segments().follow(table);
  const bool reshaped = queues_.follow(table);
  if (reshaped) active_.follow_queues();
  late_keys_.on_tasks_changed(turn, before->tasks());
  nodes_.open_all_windows(turn);
  // The jobs that have not begun were dispatched under other rules, so they are recalled.
  std::set<const Window*> outdated;
  for (auto& [key, window] : dispatcher_.all()) {
    dispatcher_.changed(window);
    const QueueSpec* was = before->find(window.queue->spec.name);
    if (!reshaped && was != nullptr && was->given == window.queue->spec.given) continue;
    Dispatcher::recall_all(turn, window);
    outdated.insert(&window);
  }
  requeuer_.requeue_unsent(turn, [&](const Window* window) { return outdated.contains(window) || window->share->most == 0; });
}

void JobOwner::hold_workflows(Turn& turn, bool held) {
  workflows().facts().conditions.unchecked_below = held ? next_number() : 0;
  if (!held) waiting_.timers().release_all(turn);
}

bool JobOwner::fit_on_disk(Turn& turn, const NodeId& from, wire::JobDone& done) {
  OutcomeRoom& room = outcome_room();
  if (room.is_ample()) return true;
  const ActiveJob* active = active_.find_current({done.job_number, done.token});
  if (active == nullptr || active->job->dispatch->consumer != from ||
      result_stager_.has_result_of(done.token))
    return true;
  const Job& job = *active->job;
  if (discards_outcome(job, done)) {
    done.result = {};
    done.outputs = 0;
    return true;
  }
  const std::string& topic = queues_.lane(job.lane).topic;
  const bool succeeds = static_cast<JobEnd::Kind>(done.end) == JobEnd::Kind::kOk;
  auto size = size_of_outcome(job, done);
  if (succeeds) room.expect(topic, size.lasting);
  if (room.take(turn.mono, size)) return true;
  if (!succeeds) {
    // Waiting failures would occupy the workers of the jobs that succeed and so make room.
    std::size_t kept = std::min(done.error.size(), kSmallOutcome * 3 / 4);
    while (kept > 0 && kept < done.error.size() && (done.error[kept] & 0xC0) == 0x80) --kept;
    done.error = done.error.substr(0, kept);
    done.traceback = "(omitted, because the owner's disk was full)";
    size = size_of_outcome(job, done);
    if (room.take(turn.mono, size)) return true;
  }
  if (size.lasting > 0) room.log_wait(turn, topic, size.lasting);
  return false;
}

void JobOwner::write(Turn& turn, const WriteBatch& rows) {
  storage_.journal().attach(rows);
  storage_.journal().cut(turn);
}

void JobOwner::on_dead(Turn& turn, const NodeId& node) {
  notifier_.set_listening(node, false);
  consumers_.on_dead(turn, node);
}

void JobOwner::forget(Turn& turn, const NodeId& node) {
  notifier_.set_listening(node, false);
  consumers_.forget(turn, node);
}

void JobOwner::end_turn(Turn& turn) {
  const bool adds_go_first = pacer_.last_work() == WritePacer::Work::kResult;
  if (adds_go_first) add_stager_.end_turn(turn);
  result_stager_.end_turn(turn);
  if (!adds_go_first) add_stager_.end_turn(turn);
  queues_.advance(turn.mono, next_number());
  nodes_.open_new_windows(turn);
  if (!active_.waits().empty()) lender_.lend_places(turn);
  if (!waiting_.rerouted().empty()) waiting_.rerouted().review();
  sender_.assign_all(turn);
  changer_.drop_oldest(turn);
  if (statistics_.is_scanning()) statistics_.continue_scan(turn);
  active_.send_orders(turn);
  dispatcher_.end_turn(turn);
  completions_.end_turn(turn);
  applier_.end_turn(turn);
  decider_.end_turn(turn);
  if (workflows().is_erasing()) workflows().erase_some(turn);
  storage_.unique_keys().forget_old(turn);
  storage_.journal().end_turn(turn);
  queues_.forget_idle([&](const Lane& lane) {
    if (lane.stored) Journal::erase_lane(turn, lane.number);
  });
  storage_.memory_jobs().forget_ids(turn.mono);
  waiting_.cache().end_turn(turn);
  if (Lookups& lookups = storage_.lookups(); lookups.waiting() > 0) lookups.end_turn(turn, viewpoint(turn));
}

void JobOwner::tick(Turn& turn) {
  const bool period = dispatcher_.tick(turn);
  if (period) reachability_.check(turn);
  if (period || active_.leases().next_check() <= turn.mono) consumers_.check_leases(turn);
  health_.tick(turn);
  waiting_.timers().tick(turn, [&](std::uint64_t number) { changer_.expire(turn, number); });
}

MonoTime JobOwner::next_timer(const Now& now) const {
  if (statistics_.is_scanning() || waiting_.rerouted().is_review_due() || storage_.workflows().is_erasing())
    return now.mono;
  const auto staging = std::max(std::min(add_stager_.next_timer(), result_stager_.next_timer()), now.mono);
  return std::min({staging, applier_.next_timer(now), decider_.next_timer(now),
                   active_.next_timer(), health_.next_timer(), dispatcher_.next_timer(now.mono), storage_.next_timer(now),
                   waiting_.cache().next_timer(), queues_.next_timer(), waiting_.timers().next_timer(now)});
}

JobOwner::Counts JobOwner::counts() const {
  Counts counts{.active = active_.all().size(),
                .waiting = queues_.waiting() + waiting_.rerouted().size(),
                .lanes = queues_.lanes(),
                .timers = waiting_.timers().timers(),
                .bytes_at_hand = waiting_.cache().memory(),
                .refused_completions = completions_.refused(),
                .dispatched = sender_.dispatched(),
                .taken_back = requeuer_.requeued(),
                .succeeded = finisher_.counts().succeeded,
                .unsuccessful = finisher_.counts().unsuccessful,
                .failed = finisher_.counts().failed,
                .retried = outcomes_.retried(),
                .rerouted = outcomes_.rerouted()};
  for (const Queue& queue : queues_.all()) counts.unfinished += queue.unfinished;
  for (const auto& [key, window] : dispatcher_.all()) counts.paused_workers += window.health.paused() ? 1U : 0U;
  return counts;
}

void JobOwner::metrics(MetricList& out) const {
  const Counts now = counts();
  out.gauge("headrace_jobs_unfinished", now.unfinished,
            "Jobs that this node owns and that have not finished.");
  out.gauge("headrace_jobs_queued", now.waiting,
            "Jobs that this node owns and that wait for a consumer.");
  out.gauge("headrace_jobs_active", now.active,
            "Jobs that this node owns and has sent to a consumer.");
  out.counter("headrace_jobs_dispatched_total", now.dispatched, "Deliveries of jobs to consumers.");
  out.counter("headrace_jobs_succeeded_total", now.succeeded, "Jobs that finished as SUCCEEDED.");
  out.counter("headrace_jobs_unsuccessful_total", now.unsuccessful,
              "Jobs that finished in a state other than SUCCEEDED.");
  out.counter("headrace_jobs_retried_total", now.retried,
              "Failed attempts that were followed by a retry.");
  out.counter("headrace_jobs_requeued_total", now.taken_back,
              "Deliveries that ended without an outcome.");
  out.counter("headrace_jobs_rerouted_total", now.rerouted,
              "Jobs that were requeued because a worker could not run them.");
  out.gauge("headrace_job_workers_paused", now.paused_workers,
            "Failing consumers that this node has paused, counted once for each queue.");
  out.counter("headrace_job_completions_refused_total", now.refused_completions,
              "Outcomes that arrived for a delivery that was no longer current.");
  out.gauge("headrace_job_subqueues", now.lanes,
            "Sub-queues in memory, one for each topic, priority and ordering key.");
  out.gauge("headrace_job_timers", now.timers, "Timers in memory for delayed jobs.");
  out.gauge("headrace_job_cache_bytes", now.bytes_at_hand,
            "Memory used by jobs that are cached for dispatch.");
}

}  // namespace headrace::job
