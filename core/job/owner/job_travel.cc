// Jobs that go to another owner, or come from one. Where and when, core/engine/porter decides.
//
// A job that is sent stays here as it is, and nothing may happen to it, until the other has taken or
// refused it. So it is found all the time, and one that is refused has not lost its place.
#include "core/job/limited.h"
#include "core/job/owner/job_owner.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

constexpr std::size_t kTransferSegments = limits::kParcelJobs / kSegmentJobs + 1;

// For how long the job holds its unique key, if it holds the key now. max(): until it is released.
Millis key_is_held_for(const Job& job, WallTime now) {
  const JobExtras& extras = *job.extras;
  if (extras.unique.empty()) return {};
  if (extras.unique_for != Millis{}) {
    const auto added = std::clamp<WallTime>(job.added, now - extras.unique_for, now);
    return std::chrono::ceil<Millis>(added + extras.unique_for - now);
  }
  return Millis::max();
}

std::string held_by(const JobId& holder) {
  return "job " + holder.hex() + " already holds the same unique key at the queue's home node";
}

// Whether a job that arrives with its queue goes before the jobs that wait here.
bool goes_ahead(const Job& job, const Lane& lane, const TransferBatch& transfer) {
  if (transfer.label.purpose != TransferLabel::Purpose::kMove && !transfer.label.ahead)
    return false;
  if (job.due && !(job.pauses() && lane.strict())) return false;  // it will join the end
  // An undone move also brings the jobs that were added at its target, and those were never ahead.
  if (transfer.undo_rank != 0 && !transfer.label.ahead) return !lane.in || job.extended->ahead;
  return lane.in != nullptr;
}

// Whether a job that arrives with its queue has been at a home of that queue.
bool was_at_home(const Job& job, const TransferBatch& transfer) {
  if (transfer.label.purpose != TransferLabel::Purpose::kMove) return false;
  // An undone move also brings the jobs that were added at its target. Those have never started,
  // and must not take a key from a job of the old home.
  return transfer.undo_rank == 0 || job.extended->ahead || job.deliveries > 0;
}

}  // namespace

void JobOwner::halt(Turn& turn, const QueueSpec& spec, std::string why, std::uint64_t version) {
  Queue& queue = queues_.of(spec);
  const bool ran = queue.halted.empty();
  queue.version = version;
  queues_.halt(queue, std::move(why));
  if (ran && !queue.halted.empty())
    return_all_to_lanes();  // only jobs in their lanes leave in order
  if (!ran || queue.halted.empty() || queue.running == 0) return;
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.queue == &queue) Dispatcher::recall_all(turn, window);
  }
  take_back(turn, unsent([&](const Window* window) { return window->queue == &queue; }));
}

// A job under an order or a limit stays ACTIVE until its consumer has let go of it, or its lease is over.
void JobOwner::revoke_runs(Turn& turn) {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, active] : active_) {
    if (!active.revoked) numbers.insert(number);
  }
  for (const auto number : numbers) {
    Active& active = active_.at(number);
    const Job& job = *active.job;
    const Lane& lane = queues_.lane(job.lane);
    if (!active.may_run || !is_limited(lane)) {
      if (active.may_run && (active.window == nullptr ||
                             active.window->takes_orders)) {  // said once: nothing depends on it
        turn.send(job.dispatch->consumer, wire::Lane::kData,
                  to_message(Order{number, job.dispatch->token, Order::Say::kOver}));
      }
      if (active.may_run)
        log_interrupted(turn, *active.job, DeliveryOutcome::kReturned,
                        "the owner is handing over its jobs");
      take_back(turn, number);
      continue;
    }
    active.revoked = true;
    if (active.window != nullptr) active.heard = active.window->heard;
    detach(turn, active, active.heard + place_is_kept_for(job.extended->lease));
    keep_ordering(turn, job);
  }
}

// --- Leaving.

void JobOwner::pack(Turn& turn, TransferSelection wanted, Packed done) {
  HEADRACE_CHECK(!changed_while_packing_);
  changed_while_packing_.emplace();
  const auto packing = std::make_shared<TransferSelection>(std::move(wanted));
  const auto view = viewpoint(turn);
  std::vector<std::uint64_t> segments;
  if (packing->listed.empty()) {
    segments = begin_range(*packing, view);
  } else {
    begin_listed(*packing, view);
  }
  turn.read([this, packing, view, segments = std::move(segments),
             done = std::move(done)](const Snapshot& store) -> Continuation {
    return [this, packing, done, read = packing->read(store, segments, view)](Turn& later) {
      const auto changed = *std::exchange(changed_while_packing_, {});
      if (!read) later.found_damage();
      if (!read) return done(later, fail(read.error()));
      if (packing->failures) {
        std::erase_if(packing->jobs, [&](const PackedJob& one) {
          return changed.contains(one.job->number) || !is_shown(later, *one.job);
        });
        return done(later, std::move(*packing));
      }
      std::erase_if(packing->jobs, [&](const PackedJob& one) {
        return changed.contains(one.job->number) || !waits(*one.job) ||
               (packing->retries_only && !queues_.lane(one.job->lane).strict());
      });
      std::erase_if(packing->jobs,
                    [&](const PackedJob& one) { return end_if_outranked(later, one.job); });
      for (const auto number : packing->damaged) end_damaged(later, number);
      done(later, std::move(*packing));
    };
  });
}

// Packs the jobs of level memory, and returns the segments that have the other jobs.
std::vector<std::uint64_t> JobOwner::begin_range(TransferSelection& packing,
                                                 const ViewContext& view) {
  JobQuery query;
  query.above = packing.from;
  const JobState state = packing.failures ? JobState::kGivenUp : JobState::kQueued;
  auto segments =
      journal_.segments().after({}, *Filter::make({.states = {state}}, query), kTransferSegments);
  if (segments.size() == kTransferSegments)
    packing.end = std::min(packing.end, job_at(segments.back() + 1, 0));
  if (packing.failures) return segments;
  std::size_t bytes = 0;
  memory_jobs_.walk(packing.from, [&](const JobPtr& job) {
    if (packing.takes(*job) && queue_of(*job, view) == packing.queue)
      bytes += packing.jobs.emplace_back(pack_job(job, view.time)).bytes.size();
    if (bytes >= limits::kParcelBytes || packing.jobs.size() >= packing.most)
      packing.end = job->number + 1;
    return job->number + 1 < packing.end;
  });
  return segments;
}

// Packs the jobs of level memory.
void JobOwner::begin_listed(TransferSelection& packing, const ViewContext& view) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < packing.listed.size() && bytes < limits::kParcelBytes;) {
    const auto job = memory_jobs_.find(packing.listed[count++]);
    if (job && !is_terminal(job->state))
      bytes += packing.jobs.emplace_back(pack_job(job, view.time)).bytes.size();
  }
  packing.listed.resize(count);
}

void JobOwner::end_damaged(Turn& turn, std::uint64_t number) {
  seize(turn, number, false, [this](Turn& later, const Result<JobPtr>& job) {
    if (!job || !waits(**job)) return;
    later.found_damage();
    end_waiting(later, *job, JobState::kError, "its payload is damaged");
  });
}

std::vector<TransferredKey> JobOwner::pack_keys(const Now& now, const std::string& queue,
                                                const std::string& after,
                                                std::uint64_t below) const {
  std::vector<TransferredKey> keys;
  const auto& all = unique_.all();
  for (auto at = all.upper_bound(after); at != all.end() && keys.size() < limits::kParcelJobs;
       ++at) {
    const auto& [name, holder] = *at;
    if (holder.until == StoreTime::max() || holder.until <= time(now) || holder.number >= below)
      continue;
    if (queues().of(UniqueKeys::topic_of(name), holder.queue).name == queue)
      keys.push_back({name, holder.id, std::chrono::ceil<Millis>(holder.until - time(now))});
  }
  return keys;
}

bool JobOwner::lacks_key(const Now& now, const Job& job, std::uint64_t first_late) const {
  if (job.extras->unique.empty()) return false;
  // For a key that ends at the start, the receiver would conclude that the job has started.
  if (job.number >= first_late && job.extras->unique_until != UniqueUntil::kStarted) return true;
  const auto* holder = unique_.find(UniqueKeys::name_of(job.topic, job.extras->unique), now);
  return holder == nullptr || holder->id != job.id;
}

void JobOwner::send(const Standing& packed) {
  HEADRACE_CHECK(sent_.emplace(packed.number, false).second);
  ++sent_by_lane_[packed.lane];
}

// Returns whether the job has left its lane meanwhile.
bool JobOwner::end_sending(const Standing& job) {
  const bool left_lane = sent_.at(job.number);
  sent_.erase(job.number);
  if (--sent_by_lane_.at(job.lane) == 0) sent_by_lane_.erase(job.lane);
  return left_lane;
}

// Jobs that are sent cannot be dropped. They count up to the size of a transfer batch that is packed under
// this max_length, so that the newest jobs always have room.
std::uint64_t JobOwner::excess_of(const Queue& queue) {
  const auto most = queue.spec.max_length;
  if (!queue.spec.drop_oldest || queue.waiting <= most) return 0;
  std::uint64_t sent = 0;
  for (const auto& [lane, jobs] : sent_by_lane_)
    sent += queues_.lane(lane).queue == &queue ? jobs : 0;
  const auto uncounted = sent - std::min(sent, most / 4);
  return queue.waiting - std::min(queue.waiting, most + uncounted);
}

void JobOwner::keep(Turn& turn, const std::vector<JobPtr>& sent) {
  for (const auto& job : sent) {
    if (end_sending(*job)) queues_.push(queues_.lane(job->lane), {next_number(), job->number});
    if (!job->extended->expires) continue;
    expiring_.remove(job->number, job->extended->expires->time_since_epoch());
    watch_expiry(turn, *job, job->stored());  // it may have passed meanwhile
  }
}

void JobOwner::part_with(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& to) {
  for (const auto& one : sent) {
    Job& job = *one;
    Lane& lane = queues_.lane(job.lane);
    at_hand_.forget(job.number);
    if (!end_sending(job) && !undelay(job)) queues_.remove(lane, job.number);
    ExtendedState& extended = job.extended.edit();
    if (extended.expires) expiring_.remove(job.number, extended.expires->time_since_epoch());
    if (!job.extras->unique.empty()) unique_.release(job);
    extended.removed = extended.moved = true;
    extended.travel = {to};
    job.state = JobState::kDropped;
    job.due.reset();
    queues_.finish(lane);
    if (job.stored()) {
      journal_.end(turn, job);
    } else {
      journal_.add_tombstone(turn, job);  // the job is stored now, so its id must be as well
      ids_.series().stored(job.id);
      memory_jobs_.end(job, turn.mono);
    }
    tell_seekers(one);
  }
  journal_.flush(turn);
  dispatcher_.resume();
}

// --- Arriving. Nothing here lets the journal cut its batch.

bool JobOwner::has_room_for(const Now& now, const TransferBatch& transfer) {
  const Queue& queue = queues_.of(*queues().find(transfer.label.queue));
  return claims_.admit_transfer(now.mono, queue, transfer.label.from, transfer.jobs.size());
}

void JobOwner::receive(Turn& turn, TransferBatch transfer, const WriteBatch& beside) {
  journal_.attach(beside);
  for (Job& job : transfer.jobs) take_in(turn, std::move(job), transfer);
  for (auto& key : transfer.label.keys) {
    // Only the keys of a queue's previous home replace the keys of this owner. The target of an
    // undone move was never the home.
    const bool of_home =
        transfer.label.purpose == TransferLabel::Purpose::kMove && transfer.undo_rank == 0;
    if (!of_home && unique_.find(key.name, turn) != nullptr) continue;
    unique_.hold(turn, std::move(key.name),
                 {key.holder, journal_.numbers().take(turn, Numbering::kJobs), Level::kDisk,
                  time(turn) + key.left, transfer.label.queue});
  }
  journal_.flush(turn);
}

void JobOwner::take_in(Turn& turn, Job job, const TransferBatch& transfer) {
  const TransferLabel& label = transfer.label;
  const bool keyless = std::ranges::binary_search(label.keyless, job.number);
  const bool held_at_home = !keyless && was_at_home(job, transfer);
  // Only the sender knows whether the job has started: a job that was handed back shows no trace.
  const bool freed_key = keyless && job.extras->unique_until == UniqueUntil::kStarted;
  job.number = journal_.numbers().take(turn, Numbering::kJobs);
  job.foreign_id = true;
  job.erred = false;
  if (job.adder.node.is_zero()) job.adder.node = label.from;
  if (job.adder.node == config_.self) job.adder.node = {};
  if (job.stamp != StoreTime{}) job.stamp += time(turn);
  if (!job.delayed(turn.wall, time(turn))) job.due.reset();
  if (job.notes) journal_.put_notes(job);
  journal_.segments().arrived(job.id);
  if (job.extended) job.extended.edit().travel = {};
  if (job.extended) job.extended.edit().lapsed = {};  // its token was another owner's
  if (is_terminal(job.state)) return take_in_failure(turn, job);
  if (!freed_key && !take_key(turn, job, held_at_home)) return;
  Lane& lane = queues_.admit(job.lane_name());
  const bool ahead = goes_ahead(job, lane, transfer);
  if (ahead || job.extended) job.extended.edit().ahead = ahead;
  if (ahead) job.extended.edit().travel.rank = transfer.undo_rank;
  if (job.due && job.pauses()) queues_.pause(lane);
  watch_expiry(turn, job, true);
  enter(turn, std::move(job), lane);
}

// False: it has ended, as another has it. Jobs of two owners that counted theirs apart both stay.
// One that held it at the last home may have run there, and takes it from what was added here.
bool JobOwner::take_key(Turn& turn, Job& job, bool held_at_home) {
  const auto held_for = key_is_held_for(job, turn.wall);
  if (held_for == Millis{}) return true;
  auto name = UniqueKeys::name_of(job.topic, job.extras->unique);
  const auto* holder = unique_.find(name, turn);
  const bool outranks = held_at_home && job.extras->unique_until != UniqueUntil::kStarted;
  if (holder == nullptr || holder->id == job.id || outranks ||
      may_have_started(*holder, *job.extras)) {
    const auto until = held_for == Millis::max() ? StoreTime::max() : time(turn) + held_for;
    unique_.hold(turn, std::move(name), {job.id, job.number, job.level, until, job.extras->queue});
    return true;
  }
  const QueueSpec& queue = queues().of(job.topic, job.extras->queue);
  if (!queue.cluster) return true;
  job.state = JobState::kDropped;
  job.error = held_by(holder->id);
  job.finished = turn.wall;
  job.due.reset();
  job.stamp = journal_.segments().next_stamp(time(turn));
  if (queue.name != kDefaultQueue) job.extended.edit().ended_in = queue.name;
  if (job.foreign_id) ids_.added(job.id);
  journal_.add(turn, job);
  notify(turn, News::kCancelled, job);
  ended_(turn, job);
  return false;
}

// Of one that waits, before it starts or leaves: so it does not matter where it was when it lost its key.
bool JobOwner::end_if_outranked(Turn& turn, const JobPtr& job) {
  const JobExtras& extras = *job->extras;
  if (!queues_.lane(job->lane).queue->spec.cluster || job->deliveries > 0 ||
      extras.unique_until == UniqueUntil::kStarted || key_is_held_for(*job, turn.wall) == Millis{})
    return false;
  const auto* holder = unique_.find(UniqueKeys::name_of(job->topic, extras.unique), turn);
  if (holder == nullptr || holder->id == job->id) return false;
  end_waiting(turn, job, JobState::kDropped, held_by(holder->id));
  return true;
}

}  // namespace headrace::job
