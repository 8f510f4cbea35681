#include "core/job/owner/job_owner.h"

#include <algorithm>

namespace headrace::job {
namespace {

// A consumer that lives is met sooner: it is dialled at the start, and dials this node itself.
constexpr std::chrono::seconds kMetWithin{5};

// Both in the order of `filter`. Where one was cut, so is the whole.
void merge_found(FoundJobs& found, FoundJobs more, const Filter& filter) {
  const auto before = [&](const JobInfo& a, const JobInfo& b) {
    return filter.given().newest ? a.number > b.number : a.number < b.number;
  };
  const auto cut = [&](FoundJobs& list, const FoundJobs& by) {
    if (!by.cut || by.jobs.empty()) return;
    list.jobs.erase(std::upper_bound(list.jobs.begin(), list.jobs.end(), by.jobs.back(), before), list.jobs.end());
  };
  const bool ends_first = found.cut && (!more.cut || before(found.jobs.back(), more.jobs.back()));
  ends_first ? cut(more, found) : cut(found, more);
  auto& jobs = found.jobs;
  const auto middle = jobs.insert(jobs.end(), std::move_iterator(more.jobs.begin()), std::move_iterator(more.jobs.end()));
  std::inplace_merge(jobs.begin(), middle, jobs.end(), before);
  jobs.resize(std::min(jobs.size(), filter.given().limit));
  found.count = filter.counts() ? found.count + more.count : jobs.size();
  found.cut |= more.cut;
}

}  // namespace

JobOwner::JobOwner(Random& random, OwnerConfig config, Ended ended)
    : random_(random),
      config_(std::move(config)),
      ended_(std::move(ended)),
      journal_(config_.options.retention),
      queues_(config_.queues),
      at_hand_(queues_, memory_jobs_, config_.options.bytes_at_hand, [this] { dispatcher_.resume(); }),
      by_wall_(config_.options.timers),
      by_store_clock_(config_.options.timers),
      expiring_(config_.options.timers) {
  journal_.segments().follow(config_.queues);
}

Result<void> JobOwner::open(Turn& turn, const Snapshot& snapshot) {
  JobReader reader(snapshot);
  bool nameless = false;
  const Journal::Found found{[&](LaneNumber lane, const LaneName& name) {
                               queues_.restore(lane, name);
                               nameless |= name.topic.empty();
                             },
                             [&](const Standing& job) { restore(turn, reader, job); }};
  if (auto opened = journal_.open(turn, snapshot, config_.self, found); !opened) return opened;
  queues_.restored();
  if (nameless) {
    turn.note(LogCode::warning("job.topic_lost"),
              "some jobs lost their topic in a power loss; they are listed without a topic and will "
              "never run; add them again with new ids");
  }
  std::vector<std::uint64_t> running;
  for (const auto& [whose, lease] : detached_) running.push_back(whose.second);
  if (auto swept = journal_.sweep(turn, snapshot, running); !swept) return swept;
  if (auto opened = unique_.open(snapshot); !opened) return opened;

  const StoreId& store = journal_.numbers().store();
  // The chance in it is for copies of the files, which begin the same view once more.
  life_ = (store.high() & ~0ULL << 32) | random_.next() >> 32 | 1;
  workers_met_at_ = turn.mono + kMetWithin;
  on_restarted(turn, config_.self, config_.incarnation, config_.reopened);
  check_leases(turn);
  return {};
}

void JobOwner::restore(Turn& turn, JobReader& reader, const Standing& job) {
  Lane* lane = queues_.find(job.lane);
  JobPtr whole;
  const bool lapsed = !job.dispatch && job.extended->lapsed.token != wire::Token{};
  if (lane == nullptr || job.dispatch || lapsed) {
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
  if (job.extended) watch_expiry(turn, job, true);
  if (lapsed && whole) {
    whole->drop_bulk();
    lapsed_[job.number] = whole;
  }
  if (job.dispatch && whole) {
    ++lane->unfinished;
    ++lane->running;
    whole->drop_bulk();
    Active& active = active_[job.number] = {whole, job.extended->ahead ? place_ahead(job).place : job.number, Stage::kDetached};
    active.share = &dispatcher_.share(job.dispatch->consumer, *lane->queue);
    ++active.share->held;
    active.ready = whole->added;
    active.may_run = !job.extended->alone || job.extended->granted;
    active.heard = turn.mono;
    detach(turn, active, turn.mono + std::min<Millis>(kMetWithin, job.extended->lease));
  } else if (job.due && job.delayed(turn.wall, journal_.time(turn))) {
    ++lane->unfinished;
    if (job.pauses()) ++lane->pausing;
    delay(turn, job, true);
  } else if (job.extended && job.extended->ahead) {
    ++lane->unfinished;
    lane->waiting.put_back(place_ahead(job));
  } else {
    queues_.restore_waiting(job.lane, job.number);
  }
}

void JobOwner::record(Turn& turn, const Job& job) {
  if (job.stored()) journal_.change(turn, job);
}

void JobOwner::end_turn(Turn& turn) {
  queues_.advance(turn.mono, journal_.numbers().next(Numbering::kJobs));
  open_new_windows(turn);
  if (!waits_.empty()) lend_places(turn);
  if (!rerouted_.empty()) review_rerouted();
  dispatcher_.serve([&](ReadySet& ready_set, Lane& lane, Window& window) { return dispatch(turn, ready_set, lane, window); });
  fill_places(turn);
  let_leave(turn);
  shorten_queues(turn);
  if (!scans_.empty()) continue_scan(turn);
  send_orders(turn);
  dispatcher_.end_turn(turn);
  flush_answers(turn);
  unique_.forget_old(turn);
  journal_.end_turn(turn);
  queues_.forget_idle([&](const Lane& lane) {
    if (lane.stored) Journal::erase_lane(turn, lane.number);
  });
  memory_jobs_.forget_ids(turn.mono);
  at_hand_.end_turn(turn);
  if (lookups_.waiting() > 0) lookups_.end_turn(turn, viewpoint(turn));
}

void JobOwner::tick(Turn& turn) {
  const bool period = dispatcher_.tick(turn);
  if (period) check_reachability(turn);
  if (period || next_lease_ <= turn.mono) check_leases(turn);
  if (next_resume_ <= turn.mono) end_pauses(turn);
  wake_delayed(turn);
}

MonoTime JobOwner::next_timer(const Now& now) const {
  if (!scans_.empty() || !reviews_due_.empty()) return now.mono;
  return std::min({next_lease_, next_resume_, dispatcher_.next_timer(now.mono), journal_.next_timer(now), at_hand_.next_timer(),
                   queues_.next_timer(), orders_at_, next_wake(by_wall_, now), next_wake(by_store_clock_, now),
                   next_wake(expiring_, now)});
}

JobPtr JobOwner::find_memory_job(const JobId& id) const {
  const auto number = memory_jobs_.number_of(id);
  auto job = memory_jobs_.find(number != 0 ? number : journal_.numbers().number_in(id));
  return job && job->id == id ? job : nullptr;
}

bool JobOwner::surely_runs(const JobId& id) const {
  const auto at = active_.find(journal_.numbers().number_in(id));
  return at != active_.end() && at->second.job->id == id;
}

bool JobOwner::is_shown(const Now& now, const Standing& stored) {
  return journal_.segments().horizon(journal_.time(now)).shows(stored);
}

void JobOwner::look(Turn& turn, const JobId& id, Seen seen, Look how) {
  const bool payload = how == Look::kWithPayload;
  const auto completed = [this, payload](JobInfo info, const Job& job) {
    if (payload && job.payload.size() == job.payload_bytes) info.payload = job.payload;
    const Lane* lane = info.state == JobState::kQueued ? queues_.find(job.lane_name()) : nullptr;
    if (lane != nullptr) info.why = sent_.contains(job.number) ? kIsSent : why_waits(*lane);
    if (const Rerouted* rerouted = find_rerouted(job.number)) info.why = why_rerouted(*rerouted);
    if (info.state == JobState::kActive) info.why = why_undelivered(job.number);
    name_workers(info);
    return info;
  };
  if (const auto job = find_memory_job(id)) return seen(completed(to_info(*job, viewpoint(turn)), *job));
  lookups_.ask({Lookups::Depth::kInfo, journal_.numbers().number_in(id), id, payload},
               [this, id, how, completed, seen = std::move(seen)](Turn& later, Result<Lookups::Found> found) {
                 if (!found) return seen(fail(found.error()));
                 if (found->info && (how == Look::kAwaited ? !found->job->extended->removed : is_shown(later, *found->job))) {
                   return seen(completed(std::move(*found->info), *found->job));
                 }
                 seen(fail(Code::kNotFound, "there is no job " + id.hex() +
                                                " here: it was never added, was removed, or finished "
                                                "and is past its retention (keep_results; at level "
                                                "memory, the newest 10,000 jobs)"));
               });
}

// The numbers of the active jobs, in any order, if a search needs them in order to skip the waiting jobs.
std::vector<std::uint64_t> JobOwner::active_for(const Filter& filter) const {
  std::vector<std::uint64_t> numbers;
  if (!filter.takes_unfinished() || filter.takes_waiting()) return numbers;
  for (const auto& [number, active] : active_) numbers.push_back(number);
  return numbers;
}

void JobOwner::find(Turn& turn, Search search) {
  const bool as_released = search.filter.query().detail == JobQuery::Detail::kAsReleased;
  search.done = [this, filter = search.filter, end = as_released ? 0 : journal_.numbers().next(Numbering::kJobs),
                 done = std::move(search.done)](Turn& later, Result<FoundJobs> found) {
    if (found) {
      merge_found(*found, memory_jobs_.list(filter, viewpoint(later), active_for(filter)), filter);
      found->end = end;
      found->refined = is_refined(filter.given(), filter.query());
      if (filter.query().detail == JobQuery::Detail::kAll) {
        tell_why(found->jobs);
        for (JobInfo& job : found->jobs) name_workers(job);
      }
    }
    done(later, std::move(found));
  };
  for (const auto number : active_for(search.filter)) search.active_segments.insert(segment_of(number));
  job::search(turn, journal_.segments(), viewpoint(turn), std::move(search));
}

std::vector<JobInfo> JobOwner::find_in_memory(const Now& now, const JobFilter& filter) const {
  const auto made = Filter::make(filter, {});
  return made ? memory_jobs_.list(*made, viewpoint(now), active_for(*made)).jobs : std::vector<JobInfo>{};
}

JobOwner::Counts JobOwner::counts() const {
  Counts counts = counts_;
  for (const Queue& queue : queues_.all()) counts.unfinished += queue.unfinished;
  counts.active = active_.size();
  counts.waiting = queues_.waiting();
  for (const auto& [queue, jobs] : rerouted_) counts.waiting += jobs.size();
  for (const auto& [key, window] : dispatcher_.all()) counts.paused_workers += window.health.paused() ? 1U : 0U;
  counts.lanes = queues_.lanes();
  counts.timers = by_wall_.timers() + by_store_clock_.timers();
  counts.bytes_at_hand = at_hand_.memory();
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
