#include "core/job/owner/lifecycle/job_sender.h"

#include <algorithm>

#include "core/job/limited.h"
#include "core/job/terms_codec.h"
#include "core/wire/blob.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

constexpr Millis kAsideUnread{30'000};
constexpr Millis kWorkInPlace{4};  // An urgent job may wait this long.
constexpr std::uint64_t kJobsInPlace = 128;
constexpr Millis kPlaceOpenFor{100};  // Then the usual rules choose the consumer of a place again.
// A window that is full of smaller jobs is within its limit of bytes.
constexpr std::size_t kLargeItem = limits::kWindowBytes / limits::kHighWaterMark;

// Shortcuts for quick jobs under an order or a limit, whose cost would otherwise be mostly waiting.
//
// Such a job normally asks the owner before it starts. The answer proves to the consumer that the
// job's place is reserved for a lease from the time of the question. An earlier report of the same
// consumer proves as much, so the owner *grants* a quick job by sending it with that report's time.
// The owner must then assume that the job may be running, and waits out the lease if the consumer
// is lost. Slower jobs gain little, so they keep asking. shared_places.h has the other shortcut.

bool is_quick_and_busy(const Window& window, MonoTime now) {
  constexpr Millis kBusyWithin{100};  // An idle consumer may have died unnoticed.
  return window.is_quick() && now - kBusyWithin < window.last_outcome;
}

// Whether the owner need not hear of the job's start, and any consumer may run the job. A parent
// is left out, because it may first have to read its parts.
bool is_ordinary(const Job& job) {
  return !job.extended->on_probation() && !job.wait && job.extended->tried.empty() &&
         job.extras->unique_until != UniqueUntil::kStarted;
}

bool may_grant(const Now& now, const Job& job, const Window& window) {
  return job.extended->fenced && is_quick_and_busy(window, now.mono) && is_ordinary(job) &&
         window.report_sent != 0 && now.mono - job.extended->lease / 8 < window.report_heard &&
         window.queue->spec.interval == Nanos{};
}

bool may_share_places(const Now& now, const Window& window, const NodeId& owner) {
  constexpr std::uint64_t kMostPlaces = 256;  // More jobs at once share the syncs well enough.
  const QueueSpec& spec = window.queue->spec;
  return spec.concurrency <= kMostPlaces && spec.interval == Nanos{} && !spec.prefer_adder &&
         window.queue->waiting > 0 && is_quick_and_busy(window, now.mono) &&
         (window.report_sent != 0 || window.key.node == owner);
}

// Returns the encoded Terms, or nothing if they all have their defaults, as for most jobs.
Bytes terms_of(const Job& job, const Lane& lane, const TaskTable& tasks, WallTime now,
               std::uint64_t granted, std::uint64_t place) {
  const QueueSpec& queue = lane.queue->spec;
  const auto either = [](Millis own, Millis usual) { return own != Millis{} ? own : usual; };
  Millis time_limit = queue.time_limit, soft_time_limit = queue.soft_time_limit;
  if (const TaskOptions* task = tasks.find(job.topic, job.extras->tags)) {
    time_limit = either(task->time_limit, time_limit);
    soft_time_limit = either(task->soft_time_limit, soft_time_limit);
  }
  const auto& deadline = job.link->deadline;
  const bool timed = deadline || time_limit + soft_time_limit != Millis{};
  if (!job.extended && !job.notes && !job.wait && job.error.empty() && !timed &&
      queue.weight == 1 && !is_limited(lane) && !queue.cluster && place == 0) {
    if (!job.extras) return {};
    const JobExtras& extras = *job.extras;
    if (extras.key.empty() && extras.time_limit + extras.soft_time_limit == Millis{})
      return encode_default_terms(extras.headers);
  }
  Terms terms{.fenced = job.extended->fenced,
              .alone = job.extended->alone,
              .in_order = is_limited(lane),
              .lease = job.extended->lease,
              .time_limit = either(job.extras->time_limit, time_limit),
              .soft_time_limit = either(job.extras->soft_time_limit, soft_time_limit),
              .weight = queue.weight,
              .key = job.extras->key,
              .last_error = job.error,
              .notes = *job.notes,
              .home = lane.queue->version,
              .granted = granted,
              .place = place,
              .parts = job.wait->parts,
              .headers = job.extras->headers};
  const auto until = [now](WallTime time) {
    return std::min(std::chrono::ceil<Millis>(std::max(time, now + Micros{1}) - now),
                    kLongestDuration);
  };
  if (deadline) terms.start_within = terms.stop_within = until(*deadline);
  if (const auto& expires = job.extended->expires; expires && (!deadline || expires < deadline))
    terms.start_within = until(*expires);
  Bytes encoded;
  encoded.reserve(64 + terms.key.size() + terms.headers.size());
  call::Put::whole(encoded, terms);
  return encoded;
}

}  // namespace

void JobSender::assign_all(Turn& turn) {
  if (outcome_room_.take_release()) waiting_.timers().release_all(turn);
  if (outcome_room_.has_stalled_topics()) {
    outcome_room_.on_resumed();
    dispatcher_.resume();
  }
  dispatcher_.serve([&](ReadySet& ready_set, Lane& lane, Window& window) {
    return assign(turn, ready_set, lane, window);
  });
  // The shared places take turns, so that jobs start nearly in the order of their dispatch.
  for (bool more = true; more;) {
    more = false;
    for (const auto& [id, place] : active_.shared_places().all())
      more |= add_to_place(turn, id, place);
  }
  send_after_commit(turn);
}

Window* JobSender::assign(Turn& turn, ReadySet& ready_set, Lane& lane, Window& best,
                          std::uint64_t shared_place) {
  if (!active_.has_room() || late_keys_.is_sweeping(lane.topic)) return nullptr;
  const auto number = lane.rank.place.job;
  if (waiting_.outgoing().contains(number)) {
    queues_.remove(lane, number);
    waiting_.outgoing().set_left_lane(number);
    return &best;
  }
  if (!rerouted_.empty() && is_blocked(turn, lane, best)) return nullptr;
  using Start = OutcomeRoom::Start;
  const Start start = outcome_room_.is_ample()
                          ? Start::kNow
                          : outcome_room_.may_start(lane.topic, lane.lane_set.running);
  if (start == Start::kAfterOthers) return nullptr;
  auto cached = waiting_.cache().take(ready_set, number);
  if (!cached) return nullptr;
  JobPtr& job = *cached;
  if (job == nullptr) {
    queues_.remove(lane, number);
    waiting_.timers().set_aside(turn, number, lane, kAsideUnread);
    return &best;
  }
  if (job->in_workflow()) {
    if (finisher_.end_if_stopped(turn, job)) return &best;
    if (storage_.workflows().facts().holds_back(*job)) {
      waiting_.timers().hold_back(turn, number, lane);
      return &best;
    }
  }
  if (!may_start(turn, job)) return &best;
  if (start == Start::kWhenFreed) {
    outcome_room_.log_wait(turn, lane.topic);
    waiting_.timers().hold_back(turn, number, lane);
    return &best;
  }
  Window* window = choose_window(turn, lane, *job, best);
  if (window == nullptr) {
    rerouted_.add(*job, lane);
    return &best;
  }
  const auto urgency = ready_set.ready.begin()->second->priority;
  if (shared_place != 0) active_.shared_places().join(shared_place);
  dispatch(turn, std::move(job), queues_.start(lane), lane, *window, urgency,
           shared_place != 0 ? std::optional(shared_place) : std::nullopt);
  return window;
}

bool JobSender::may_start(Turn& turn, const JobPtr& job) {
  if (job->expired(turn.wall)) {
    finisher_.expire(turn, job);
    return false;
  }
  if (job->extras && finisher_.drop_if_key_lost(turn, job)) return false;
  return !late_keys_.is_sweeping(job->topic) && !late_keys_.apply(turn, job);
}

// When a queue has too many rerouted jobs, the next one stays in its lane and holds up the others.
bool JobSender::is_blocked(const Now& now, const Lane& lane, Window& best) {
  if (!rerouted_.is_full(*lane.queue)) return false;
  const JobPtr job = waiting_.cache().peek(lane.head.job);
  return job && !job->extended->tried.empty() &&
         rerouted_.choose_window(now, lane, *job, best) == nullptr;
}

// Null if the job must wait for a busy worker that has not tried it.
Window* JobSender::choose_window(const Now& now, const Lane& lane, const Job& job, Window& best) {
  if (!job.extended->tried.empty()) return rerouted_.choose_window(now, lane, job, best);
  if (!lane.queue->spec.prefer_adder) return &best;
  Window* at_adder = dispatcher_.idle_at(adder_of(job, storage_.viewpoint(now)), lane);
  return at_adder != nullptr ? at_adder : &best;
}

bool JobSender::add_to_place(Turn& turn, std::uint64_t id, const SharedPlaces::Place& place) {
  if (place.open_until <= turn.mono || place.jobs >= kJobsInPlace) return false;
  Window* window = dispatcher_.find(place.window);
  if (window == nullptr || window->credit() == 0 ||
      !may_share_places(turn, *window, storage_.self()) ||
      window->mean_run * place.jobs >= kWorkInPlace || !queues_.may_share(*window->ready_set)) {
    return false;
  }
  ReadySet& ready_set = *window->ready_set;
  Lane& lane = Queues::next(ready_set);
  const JobPtr next = waiting_.cache().peek(lane.rank.place.job);
  if (next != nullptr && !is_ordinary(*next)) return false;
  if (assign(turn, ready_set, lane, *window, id) == nullptr) return false;
  ++ready_set.starts;
  dispatcher_.served(*window);
  return true;
}

void JobSender::dispatch(Turn& turn, JobPtr taken, const Place& place, const Lane& lane,
                         Window& window, std::uint8_t urgency,
                         std::optional<std::uint64_t> shared_place) {
  Job& job = *taken;
  const wire::Token token{active_.token_life(),
                          storage_.numbers().take(turn, Numbering::kDispatches)};
  job.dispatch = {token,    window.key.node, window.life, window.key.consumer, job.deliveries + 1,
                  turn.wall};
  const auto ready = std::exchange(job.due, {}).value_or(job.added);
  job.stamp = {};
  set_conditions(turn, job, lane, window);
  notifier_.notify(turn, News::kStarted, job);
  ++dispatched_;
  ActiveJob& active = active_.add(turn, std::move(taken), place.place, window, ready);
  active.urgency = urgency;
  active.shared_place = shared_place ? *shared_place : open_shared_place(turn, job, window);
  if (!job.stored()) return try_send(turn, active);
  storage_.journal().change(turn, job);
  if (job.payload.size() < job.payload_bytes) {
    load_payload(turn, job);  // The read also waits for this turn's batch.
  } else if (may_send_early(job, lane, window)) {
    active.early = lane.in != nullptr;
    try_send(turn, active);
  } else {
    uncommitted_[job.level].push_back({job.number, token});
  }
}

// Sets the lease of the dispatch, and whether the consumer must ask before the job starts.
void JobSender::set_conditions(const Now& now, Job& job, const Lane& lane, const Window& window) {
  const QueueSpec& queue = lane.queue->spec;
  const bool frees_key = job.extras->unique_until == UniqueUntil::kStarted;
  const bool paced = queue.interval != Nanos{};
  const bool fenced =
      frees_key || paced || (is_limited(lane) && window.key.node != storage_.self());
  if (fenced || job.extended || queue.lease != kLease || !window.label.empty()) {
    ExtendedState& extended = job.extended.edit();
    extended.fenced = fenced;
    // A remote consumer's node serves many workers, which a lone run would halt for nothing.
    extended.alone = !window.is_remote && extended.on_probation() && queue.max_crashes != kNoLimit;
    if (extended.alone) window.consumer->lone_job = job.number;
    extended.worker = window.label;
    extended.host = window.host;
    extended.granted = false;
    extended.lease = queue.lease;
  }
  if (job.notes && job.notes->progress) {
    job.notes.edit().progress.reset();
    storage_.set_notes(now, job, *job.notes);
  }
}

// A dispatch is normally stored first, so that crashes are counted and a restarted owner knows
// which jobs are running. The first dispatch of a new job need not wait for that in two cases.
bool JobSender::may_send_early(const Job& job, const Lane& lane, const Window& window) const {
  if (!early_dispatch_) return false;
  // Each job of an order would cost a sync. A handler on this node cannot outlive the owner.
  if (lane.in) {
    return window.key.node == storage_.self() && job.deliveries == 0 &&
           job.number < synced_below_ && storage_.numbers().of_this_view(job.number);
  }
  // The dispatch is lost only together with the unacknowledged add. No limit may depend on it.
  return std::binary_search(single_adds_.begin(), single_adds_.end(), job.number) &&
         window.leaving == 1 && !is_limited(lane) && window.share->most == kNoLimit &&
         job.extras->unique.empty();
}

// Returns the ID of the place that this job opens, or 0.
std::uint64_t JobSender::open_shared_place(const Now& now, const Job& job, const Window& window) {
  if (!may_share_places(now, window, storage_.self()) || !is_ordinary(job)) return 0;
  active_.shared_places().open(job.dispatch->token.number, window, now.mono + kPlaceOpenFor);
  return job.dispatch->token.number;
}

void JobSender::send_after_commit(Turn& turn) {
  single_adds_.clear();
  if (const auto next = storage_.next_number(); std::exchange(added_in_order_, false))
    turn.when(turn.after(Level::kDisk), [this, next](Turn&) { synced_below_ = next; });
  for (auto& [level, pending] : uncommitted_) {
    if (pending.empty()) continue;
    turn.when(turn.after(level), [this, jobs = std::exchange(pending, {})](Turn& later) {
      for (std::size_t i = 0; i < jobs.size(); ++i) {
        if (i + kWarmAhead < jobs.size()) active_.prefetch(jobs[i + kWarmAhead].job_number);
        if (ActiveJob* active = active_.find_current(jobs[i])) try_send(later, *active);
      }
    });
  }
}

void JobSender::load_payload(Turn& turn, const Job& job) {
  auto into = std::make_shared<Job>();
  into->number = job.number;
  into->payload_bytes = job.payload_bytes;
  turn.read([this, into, token = job.dispatch->token](const Snapshot& snapshot) -> Continuation {
    return [this, into, token, read = JobReader(snapshot).payload(*into)](Turn& later) {
      ActiveJob* active = active_.find_current({into->number, token});
      if (active == nullptr) return;
      active->job->payload = std::move(into->payload);
      read ? try_send(later, *active) : requeuer_.on_unreadable(later, into->number, read.error());
    };
  });
}

// If the disk was so slow that the credit went to another owner, the job waits for new credit.
// A requeued job would lose its credit again each time.
void JobSender::try_send(Turn& turn, ActiveJob& active) {
  Window& window = *active.window;
  window.left = turn.mono;
  if (!window.open()) return requeuer_.requeue(turn, active.job->number);
  window.sender.credit() > 0 ? send(turn, active) : active_.set_recorded(active);
}

void JobSender::send_recorded(Turn& turn, Window& window) {
  while (!window.recorded.empty() && window.open() && window.sender.credit() > 0)
    send(turn, active_.at(window.recorded.front()));
}

// The job gets its number in the window only now, because a late number counts as lost.
void JobSender::send(Turn& turn, ActiveJob& active) {
  if (finisher_.mark_if_stopped(turn, *active.job))
    return requeuer_.requeue(turn, active.job->number);
  active_.set_sent(active);
  Window& window = *active.window;
  Job& job = *active.job;
  const TaskTable& tasks = queues_.table()->tasks();
  const auto granted = may_grant(turn, job, window) ? window.report_sent : 0;
  active.may_run = !job.extended->asks() || granted != 0;
  Leases::begin(turn, window, job.extended->lease);
  window.sender.set_want(dispatcher_.wanted(window) + window.recorded.size() + 1);
  wire::JobItem item;
  item.window = window.id;
  item.head = window.sender.take_item(job.number);
  item.token = job.dispatch->token;
  item.job_number = job.number;
  item.id = job.id;
  item.topic = job.topic;
  item.attempt = job.attempts + 1;
  item.deliveries = job.dispatch->deliveries;
  item.params = job.params;
  const Bytes terms =
      terms_of(job, queues_.lane(job.lane), tasks, turn.wall, granted, active.shared_place);
  item.terms = terms;
  item.added = job.added;
  item.priority = active.urgency;
  item.last_attempt = item.attempt >= max_attempts_of(job, window.queue->spec, tasks);
  if (job.payload.size() > limits::kChunkBytes) {
    item.payload.blob = turn.next_blob();
    wire::cut_blob(item.payload.blob, job.payload, limits::kChunkBytes, [&](Bytes piece) {
      turn.send(window.key.node, wire::Lane::kData, std::move(piece));
    });
  } else {
    item.payload.inlined = job.payload;
  }
  active.item = item.head.id();
  window.newest = std::max(window.newest, item.token.number);
  if (active.bytes > kLargeItem) {
    window.bytes += active.bytes;
    window.large.emplace_back(active.item, active.bytes);
  }
  Bytes message;
  message.reserve(160 + item.topic.size() + item.params.size() + item.payload.inlined.size() +
                  terms.size());
  wire::encode(message, item);
  turn.send(window.key.node, wire::Lane::kData, std::move(message));
  job.drop_bulk();
}

}  // namespace headrace::job
