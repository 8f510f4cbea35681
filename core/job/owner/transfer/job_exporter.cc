#include "core/job/owner/transfer/job_exporter.h"

#include <algorithm>

#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

constexpr std::size_t kTransferSegments = limits::kParcelJobs / kSegmentJobs + 1;
constexpr std::size_t kSweptSegments = limits::kIdsInQuestion / kSegmentJobs;

}  // namespace

void JobExporter::halt(Turn& turn, const QueueSpec& spec, std::string why, std::uint64_t version) {
  Queue& queue = queues_.of(spec);
  const bool ran = queue.halted.empty();
  queue.version = version;
  queues_.halt(queue, std::move(why));
  if (!ran || queue.halted.empty()) return;
  waiting_.rerouted().return_all_to_lanes();  // Only the jobs in their lanes leave in order.
  waiting_.timers().release_all(turn);
  if (queue.running == 0) return;
  // A prefetched job would otherwise start here, and the move would have to wait for its run.
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.queue == &queue) Dispatcher::recall_all(turn, window);
  }
  requeuer_.requeue_unsent(turn, [&](const Window* window) { return window->queue == &queue; });
}

void JobExporter::revoke_runs(Turn& turn) {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, active] : active_.all()) {
    if (!active.revoked) numbers.insert(number);
  }
  for (const auto number : numbers) revoke(turn, active_.at(number));
}

void JobExporter::revoke(Turn& turn, ActiveJob& active) {
  Job& job = *active.job;
  if (!active.may_run) return requeuer_.requeue(turn, job.number);
  // The run may go on, so its job must not start at the successor before the worker confirms or the
  // lease ends.
  if (is_limited(queues_.lane(job.lane))) {
    active.revoked = true;
    if (active.window != nullptr) active.heard = active.window->heard;
    active_.detach(turn, active, active.heard + place_is_kept_for(job.extended->lease));
    return active_.repeat_order(turn, job.number);
  }
  // Nothing depends on this order, so it is sent only once.
  turn.send(job.dispatch->consumer, wire::Lane::kData,
            to_message(Order{job.number, job.dispatch->token, Order::Say::kOver}));
  storage_.log_interrupted(turn, job, DeliveryOutcome::kReturned,
                           "the owner is handing over its jobs");
  requeuer_.requeue(turn, job.number);
}

std::vector<RunningJob> JobExporter::running_jobs(const Queue& queue) const {
  std::vector<RunningJob> jobs;
  for (const auto& [number, active] : active_.all()) {
    const Lane& lane = queues_.lane(active.job->lane);
    if (lane.queue != &queue) continue;
    const Waits::Wait* wait = active_.waits().find(number);
    const auto key = UniqueKeys::name_of(active.job->topic, active.job->extras->unique);
    const bool holds_key = storage_.unique_keys().is_held_without_window(key, number);
    jobs.push_back({.number = number,
                    .id = active.job->id,
                    .limited = is_limited(lane),
                    .grouped = lane.in != nullptr,
                    .group = std::string(lane.in ? lane.in->name() : ""),
                    .lends = wait != nullptr && wait->absent,
                    .key_hash = holds_key ? hash_of_key(key) : 0});
  }
  std::ranges::sort(jobs, {}, &RunningJob::number);
  return jobs;
}

// A group that waits for a retry starts nothing else, so the job that started last is that job.
// A job that has gone ahead has a low place, and the jobs behind it may have any number.
std::set<std::uint32_t> JobExporter::groups_with_jobs_below(const Queue& queue,
                                                            std::uint64_t number,
                                                            std::size_t most) const {
  std::set<std::uint32_t> groups;
  std::map<std::string, std::uint64_t, std::less<>> running;
  for (const RunningJob& job : running_jobs(queue)) {
    if (job.grouped && job.number < number) groups.insert(hash_of_key(job.group));
    if (job.grouped) ++running[job.group];
  }
  for (const auto& group : queue.groups) {
    if (groups.size() >= most) break;
    const auto runs = running.find(group->name());
    const bool awaits_retry = group->busy > (runs != running.end() ? runs->second : 0);
    const auto [head, lane] = group->heads.first();
    if ((awaits_retry && group->last_started < number) ||
        (lane != nullptr && std::min(head.place, head.job) < number))
      groups.insert(hash_of_key(group->name()));
  }
  return groups;
}

bool JobExporter::awaits_absent_job(const Queue& queue) const {
  return std::ranges::any_of(active_.waits().all(), [&](const auto& one) {
    return one.second.absent && active_.lane_of(one.first).queue == &queue;
  });
}

void JobExporter::pack(Turn& turn, TransferSelection wanted, Packed done) {
  HEADRACE_CHECK(!fetcher_.is_tracking());
  fetcher_.begin_tracking();
  const auto packing = std::make_shared<TransferSelection>(wanted);
  const auto view = storage_.viewpoint(turn);
  std::vector<std::uint64_t> segments;
  if (packing->listed.empty()) {
    segments = begin_range(*packing, view);
  } else {
    begin_listed(*packing, view);
  }
  turn.read([this, packing, view, segments = std::move(segments), wanted = std::move(wanted),
             done = std::move(done)](const Snapshot& store) -> Continuation {
    return [this, packing, wanted, done, read = packing->read(store, segments, view)](Turn& later) {
      const auto tracked = fetcher_.end_tracking();
      if (!read) later.found_damage();
      if (!read) return done(later, fail(read.error()));
      // Leaving out a job that still waits would let the later jobs of its key pass it.
      const auto is_amended = [&](const PackedJob& one) {
        return tracked.amended.contains(one.job->number) ||
               (wanted.finished && tracked.changed.contains(one.job->number));
      };
      if (std::ranges::any_of(packing->jobs, is_amended)) return pack(later, wanted, done);
      drop_outdated(later, *packing, tracked.changed);
      done(later, std::move(*packing));
    };
  });
}

std::vector<std::uint64_t> JobExporter::segments_from(std::uint64_t job,
                                                      std::vector<JobState> states) const {
  JobQuery query;
  query.above = job;
  const auto filter = Filter::make({.states = std::move(states)}, query);
  return storage_.journal().segments().after({}, *filter, kTransferSegments);
}

// Packs the jobs of level memory, and returns the segments that have the other jobs.
std::vector<std::uint64_t> JobExporter::begin_range(TransferSelection& packing,
                                                    const ViewContext& view) {
  std::vector states{packing.finished ? JobState::kGivenUp : JobState::kQueued};
  if (packing.results_after != StoreTime::max()) states.push_back(JobState::kSucceeded);
  auto segments = segments_from(packing.from, std::move(states));
  // The list of segments is cut off, and a later `end` would skip the jobs beyond it.
  if (segments.size() == kTransferSegments)
    packing.end = std::min(packing.end, job_at(segments.back() + 1, 0));
  if (packing.finished) return segments;
  std::size_t bytes = 0;
  storage_.memory_jobs().walk(packing.from, [&](const JobPtr& job) {
    if (packing.takes(*job) && queue_of(*job, view) == packing.queue)
      bytes += packing.jobs.emplace_back(pack_job(job, view.time)).bytes.size();
    if (bytes >= limits::kParcelBytes || packing.jobs.size() >= packing.most)
      packing.end = job->number + 1;
    return job->number + 1 < packing.end;
  });
  return segments;
}

// Packs the jobs of level memory.
void JobExporter::begin_listed(TransferSelection& packing, const ViewContext& view) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < packing.listed.size() && bytes < limits::kParcelBytes;) {
    const auto job = storage_.memory_jobs().find(packing.listed[count++]);
    if (job && !is_terminal(job->state))
      bytes += packing.jobs.emplace_back(pack_job(job, view.time)).bytes.size();
  }
  packing.listed.resize(count);
}

// Leaves out the jobs that have changed during the read or must not leave, and ends damaged jobs.
void JobExporter::drop_outdated(Turn& turn, TransferSelection& packing,
                                const std::set<std::uint64_t>& changed) {
  std::erase_if(packing.jobs, [&](const PackedJob& one) {
    if (changed.contains(one.job->number)) return true;
    if (packing.finished)
      return outgoing_.contains_finished(one.job->number) || !storage_.is_retained(turn, *one.job);
    return !waiting_.contains(*one.job) || (packing.retries_only && !one.job->moves_first() &&
                                            !queues_.lane(one.job->lane).strict());
  });
  if (packing.finished) return;
  // The receiver may not know of the stop or of the key's new holder, and would run such a job.
  std::erase_if(packing.jobs, [&](const PackedJob& one) {
    return finisher_.end_if_stopped(turn, one.job) || finisher_.drop_if_key_lost(turn, one.job);
  });
  // A job that can never be sent would keep the move from ending.
  for (const auto number : packing.damaged) {
    fetcher_.fetch(turn, number, [this](Turn& later, const Result<JobPtr>& job) {
      if (!job || !waiting_.contains(**job)) return;
      later.found_damage();
      finisher_.cancel_waiting(later, *job, JobState::kError, "its payload is damaged");
    });
  }
}

void JobExporter::on_refused(Turn& turn, const std::vector<JobPtr>& sent) {
  for (const auto& job : sent) {
    const bool left_lane = outgoing_.remove(*job);
    // Only a job whose turn came during the transfer was taken out of its lane.
    if (left_lane) queues_.push(queues_.lane(job->lane), {storage_.next_number(), job->number});
    waiting_.timers().cancel_expiry(*job);  // The timer may have fired meanwhile, so set it anew.
    waiting_.timers().watch_expiry(turn, *job, job->stored());
  }
}

void JobExporter::on_accepted(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& to,
                              const std::function<bool(const Job&)>& keeps_key) {
  Journal& journal = storage_.journal();
  for (const auto& one : sent) {
    Job& job = *one;
    const bool left_lane = outgoing_.remove(job);
    left_lane ? waiting_.cache().forget(job.number) : waiting_.remove(job);
    waiting_.timers().cancel_expiry(job);
    storage_.arrivals().on_departure(job.number);
    if (job.in_workflow()) storage_.workflows().on_moved_away(job);
    job.wait = {};
    ExtendedState& extended = job.extended.edit();
    if (!job.extras->unique.empty() && keeps_key(job)) {
      storage_.unique_keys().keep_for_window(turn, job);
    } else if (!job.extras->unique.empty()) {
      storage_.unique_keys().release(job);
    }
    extended.removed = extended.moved = true;
    extended.travel = {to};
    job.state = JobState::kDropped;
    job.due.reset();
    queues_.lane(job.lane).lane_set.progress.on_job_left(job.number);
    queues_.finish(queues_.lane(job.lane));
    if (job.stored()) {
      journal.end(turn, job);
    } else {
      journal.add_tombstone(turn, job);  // The job is stored now, so its ID must be stored too.
      storage_.caller_ids().series().stored(job.id);
      storage_.memory_jobs().end(job, turn.mono);
    }
    fetcher_.on_changed(one);
  }
  journal.flush(turn);
  dispatcher_.resume();
}

JobExporter::Finished JobExporter::finished(const Now& now) {
  SegmentIndex& segments = storage_.journal().segments();
  segments.horizon(storage_.time(now));
  return {segments.history().size(),
          finisher_.counts().succeeded + finisher_.counts().unsuccessful};
}

void JobExporter::measure_history(Turn& turn, std::uint64_t from,
                                  std::function<void(Turn&, Result<HistorySizes>)> done) {
  turn.search([segments = segments_from(from, {JobState::kSucceeded, JobState::kGivenUp}),
               horizon = storage_.journal().segments().share_horizon(storage_.time(turn)),
               done = std::move(done)](const Snapshot& store) -> Continuation {
    HistorySizes sizes{.is_complete = segments.size() < kTransferSegments};
    return [done, page = sizes.read(store, segments, horizon).map([&] { return sizes; })](
               Turn& later) { done(later, page); };
  });
}

std::vector<TransferredWorker> JobExporter::workers_of(const std::vector<PackedJob>& jobs) const {
  std::set<NodeId> seen;
  std::vector<TransferredWorker> workers;
  for (const PackedJob& one : jobs) {
    const auto& node = one.job->consumer;
    if (!node || !seen.insert(*node).second) continue;
    const auto name = storage_.journal().worker_names().find(*node);
    if (!name.empty()) workers.push_back({*node, std::string(name)});
  }
  return workers;
}

JobExporter::Finished JobExporter::failures(const Now& now) {
  SegmentIndex& segments = storage_.journal().segments();
  segments.horizon(storage_.time(now));  // Drops the jobs that are past their retention.
  return {segments.history().unhandled(), finisher_.counts().failed};
}

void JobExporter::settle_finished(Turn& turn, const std::vector<JobPtr>& sent,
                                  const NodeId& taker) {
  for (const JobPtr& job : sent) outgoing_.remove_finished(job->number);
  if (taker.is_zero()) return;
  Journal& journal = storage_.journal();
  for (const JobPtr& job : sent) {
    if (!storage_.is_retained(turn, *job)) continue;
    storage_.workflows().facts().mark_transfer(turn, *job, taker);
    storage_.workflows().on_moved_away(*job);
    storage_.arrivals().on_departure(job->number);
    job->extended.edit().moved = true;
    job->extended.edit().travel = {taker};
    journal.remove(turn, *job);
    journal.segments().tombstones().add(segment_of(job->number), storage_.time(turn) + kIdKept);
    fetcher_.on_changed(job);
  }
  journal.flush(turn);
}

std::vector<TransferredKey> JobExporter::pack_keys(const Now& now, const std::string& queue,
                                                   const std::string& after,
                                                   std::uint64_t below) const {
  std::vector<TransferredKey> keys;
  const StoreTime time = storage_.time(now);
  storage_.unique_keys().each_with_window(after, [&](std::string_view name, const auto& holder) {
    if (holder.until <= time || holder.number >= below) return true;
    if (queues_.table()->of(UniqueKeys::topic_of(name), holder.queue).name == queue)
      keys.push_back(
          {std::string(name), holder.id, std::chrono::ceil<Millis>(holder.until - time)});
    return keys.size() < limits::kParcelJobs;
  });
  return keys;
}

std::map<std::string, std::vector<TransferredKey>> JobExporter::pack_next_keys(
    const Now& now, std::string& after) const {
  std::map<std::string, std::vector<TransferredKey>> keys;
  const StoreTime time = storage_.time(now);
  std::size_t count = 0;
  storage_.unique_keys().each_with_window(after, [&](std::string_view name, const auto& holder) {
    if (holder.until <= time) return true;
    const QueueSpec& queue = queues_.table()->of(UniqueKeys::topic_of(name), holder.queue);
    if (queue.cluster) return true;  // These keys move with the queue's home.
    after = name;
    keys[queue.name].push_back(
        {after, holder.id, std::chrono::ceil<Millis>(holder.until - time), holder.is_asked_for});
    return ++count < limits::kParcelJobs;
  });
  return keys;
}

void JobExporter::forget_keys(Turn& turn, const std::vector<TransferredKey>& keys) {
  for (const TransferredKey& key : keys) storage_.unique_keys().forget(key.name, key.holder);
  storage_.journal().flush(turn);
}

bool JobExporter::lacks_key(const Now& now, const Job& job, std::uint64_t first_late) const {
  if (job.extras->unique.empty()) return false;
  // For a key that ends at the start, the receiver would conclude that the job has started.
  if (job.number >= first_late && job.extras->unique_until != UniqueUntil::kStarted) return true;
  const auto holder =
      storage_.unique_keys().find(UniqueKeys::name_of(job.topic, job.extras->unique), now);
  return !holder || holder->id != job.id;
}

MonoTime JobExporter::next_tombstones(const Now& now) const {
  const auto due = storage_.journal().segments().tombstones().next_due();
  return due == StoreTime::max() ? kNever : wake_time(now.mono, storage_.time(now), due);
}

void JobExporter::read_tombstones(Turn& turn, std::function<void(Turn&, std::vector<Job>)> done) {
  SegmentIndex& index = storage_.journal().segments();
  auto segments = index.tombstones().take_due(storage_.time(turn), kSweptSegments);
  std::erase_if(segments, [&](std::uint64_t segment) { return !index.has(segment); });
  turn.search([this, segments, done = std::move(done)](const Snapshot& store) -> Continuation {
    auto read = std::make_shared<Result<std::vector<Job>>>(read_moved_away(store, segments));
    return [this, segments, done, read](Turn& later) {
      TombstoneTimes& times = storage_.journal().segments().tombstones();
      const auto again = storage_.time(later) + kIdKept;
      // The segments were taken off the timer, so their tombstones would otherwise stay forever.
      if (!*read) {
        for (const auto segment : segments) times.add(segment, again);
        return done(later, {});
      }
      for (const Job& job : **read) times.add(segment_of(job.number), again);
      std::erase_if(**read, [](const Job& job) { return !job.purged; });
      done(later, std::move(**read));
    };
  });
}

void JobExporter::erase_tombstones(Turn& turn, std::vector<Job> tombstones) {
  for (Job& tombstone : tombstones) storage_.journal().lift_tombstone(turn, tombstone);
}

}  // namespace headrace::job
