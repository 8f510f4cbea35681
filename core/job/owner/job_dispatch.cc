// Giving jobs to consumers.
#include <algorithm>
#include <utility>

#include "core/job/owner/job_owner.h"
#include "core/job/limited.h"
#include "core/wire/blob.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr Millis kAsideUnread{30'000};
constexpr Millis kAsidePayload{10'000};
// A window full of smaller ones is within its bytes.
constexpr std::size_t kLargeItem = limits::kWindowBytes / limits::kHighWaterMark;

// Nothing for most.
Bytes terms_of(const Job& job, const Lane& lane, const TaskTable& tasks, WallTime now, std::uint64_t granted,
               std::uint64_t place) {
  const QueueSpec& queue = lane.queue->spec;
  const auto either = [](Millis own, Millis usual) { return own != Millis{} ? own : usual; };
  Millis time_limit = queue.time_limit, soft_time_limit = queue.soft_time_limit;
  if (const TaskOptions* task = tasks.find(job.topic, job.extras->tags)) {
    time_limit = either(task->time_limit, time_limit);
    soft_time_limit = either(task->soft_time_limit, soft_time_limit);
  }
  const bool timed = time_limit + soft_time_limit != Millis{};
  if (!job.extended && !job.extras && !job.notes && job.error.empty() && !timed && queue.weight == 1 && !is_limited(lane) &&
      !queue.cluster && place == 0) {
    return {};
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
              .place = place};
  if (const auto& expires = job.extended->expires) {
    terms.start_within = std::chrono::ceil<Millis>(std::max(*expires, now + Micros{1}) - now);
  }
  Bytes encoded;
  encoded.reserve(64 + terms.key.size());
  call::Put::whole(encoded, terms);
  return encoded;
}

}  // namespace

// With `shared_place`, the job joins that place instead of taking a free one.
Window* JobOwner::dispatch(Turn& turn, ReadySet& ready_set, Lane& lane, Window& best, std::uint64_t shared_place) {
  if (leaving_bytes_ >= limits::kLeavingBytes) return nullptr;
  const auto number = lane.rank.place.job;
  if (!sent_.empty() && sent_.contains(number)) {
    queues_.remove(lane, number);
    sent_[number] = true;
    return &best;
  }
  if (!rerouted_.empty() && blocks_lane(turn, lane, best)) return nullptr;
  auto at_hand = at_hand_.take(ready_set, number);
  if (!at_hand) return nullptr;
  JobPtr& job = *at_hand;
  if (job == nullptr) {
    queues_.remove(lane, number);
    set_aside(turn, number, lane, kAsideUnread);
  } else if (job->expired(turn.wall)) {
    end_waiting(turn, job, JobState::kExpired, why_ended(JobState::kExpired));
  } else if (!job->extras || !end_if_outranked(turn, job)) {
    Window* near = lane.queue->spec.prefer_adder ? dispatcher_.idle_at(adder_of(*job, viewpoint(turn)), lane) : nullptr;
    if (!job->extended->tried.empty()) {
      near = window_for_rerouted(turn, lane, *job, best);
      if (near == nullptr) {
        await_untried(*job, lane);
        return &best;
      }
    }
    Window& window = near != nullptr ? *near : best;
    const auto urgency = ready_set.ready.begin()->second->priority;
    if (shared_place != 0) places_.join(shared_place);
    give(turn, std::move(job), queues_.start(lane), lane, window, urgency,
         shared_place != 0 ? std::optional(shared_place) : std::nullopt);
    return &window;
  }
  return &best;
}

void JobOwner::set_extended(Turn& turn, Job& job, const Lane& lane, const Window& window) {
  const QueueSpec& queue = lane.queue->spec;
  const bool frees_key = job.extras->unique_until == UniqueUntil::kStarted;  // so its start must be heard of
  const bool paced = queue.interval != Nanos{};  // so its start must be allowed
  const bool fenced = window.takes_orders && (frees_key || paced || (is_limited(lane) && window.key.node != config_.self));
  if (fenced || job.extended || queue.lease != kLease) {
    ExtendedState& extended = job.extended.edit();
    extended.fenced = fenced;
    extended.alone = window.takes_orders && extended.on_probation() && queue.max_crashes != kNoLimit;
    extended.granted = false;
    extended.lease = window.takes_orders ? queue.lease : std::max<Millis>(queue.lease, kLease);
  }
  if (job.notes && job.notes->progress) {
    job.notes.edit().progress.reset();
    take_notes(turn, job, *job.notes);
  }
  if (frees_key && !fenced) unique_.release(job);
}

// A dispatch is on record before its job leaves: so a crash is counted, and a later life of this node knows what runs.
// The first one of a job that was added in this life need not wait for that in two cases.
bool JobOwner::may_leave_early(const Job& job, const Lane& lane, const Window& window) const {
  if (!config_.options.early_dispatch) return false;
  // One after the other, each would cost a sync. Nothing that ends this node leaves its own handlers running.
  if (lane.in) {
    return window.key.node == config_.self && job.deliveries == 0 && job.number < synced_below_ &&
           journal_.numbers().of_this_view(job.number);
  }
  // The record shares the fate of the add, of which nobody has been told. No limit may rest on it.
  return std::binary_search(single_adds_.begin(), single_adds_.end(), job.number) && window.leaving == 1 &&
         !is_limited(lane) && window.share->most == kNoLimit && job.extras->unique.empty();
}

// Without `shared_place`, the job may open one. With 0, the job does not share its place.
void JobOwner::give(Turn& turn, JobPtr taken, const Place& place, const Lane& lane, Window& window, std::uint8_t urgency,
                    std::optional<std::uint64_t> shared_place) {
  Job& job = *taken;
  const wire::Token token{life_, journal_.numbers().take(turn, Numbering::kDispatches)};
  job.dispatch = {token, window.key.node, window.life, window.key.consumer, job.deliveries + 1, turn.wall};
  const auto ready = std::exchange(job.due, {}).value_or(job.added);
  job.stamp = {};
  set_extended(turn, job, lane, window);
  notify(turn, News::kStarted, job);
  ++counts_.dispatched;
  ++window.share->held;
  const auto bytes = job.params.size() + job.payload_bytes + (job.notes ? job.notes->bytes() : 0);
  Active& active = active_[job.number] = {
      std::move(taken), place.place, Stage::kLeaving, &window, bytes, window.share, ready};
  active.urgency = urgency;
  active.shared_place = shared_place ? *shared_place : open_place(turn, job, window);
  leaving_bytes_ += bytes;
  window.bytes += bytes;
  if (window.leaving++ == window.recorded.size()) window.left = turn.mono;
  if (!job.stored()) return leave(turn, active);
  journal_.change(turn, job);
  if (job.payload.size() < job.payload_bytes) {
    load_payload(turn, job);  // the read waits for this batch, too
  } else if (may_leave_early(job, lane, window)) {
    active.early = lane.in != nullptr;
    leave(turn, active);
  } else {
    leaving_[job.level].push_back({job.number, token});
  }
}

void JobOwner::let_leave(Turn& turn) {
  single_adds_.clear();
  if (const auto next = journal_.numbers().next(Numbering::kJobs); std::exchange(added_in_order_, false)) {
    turn.when(turn.after(Level::kDisk), [this, next](Turn&) { synced_below_ = next; });
  }
  for (auto& [level, those] : leaving_) {
    if (those.empty()) continue;
    turn.when(turn.after(level), [this, those = std::exchange(those, {})](Turn& later) {
      for (std::size_t i = 0; i < those.size(); ++i) {
        if (i + kWarmAhead < those.size()) warm(those[i + kWarmAhead].job_number);
        if (Active* active = current(those[i])) leave(later, *active);
      }
    });
  }
}

void JobOwner::warm(std::uint64_t number) const {
  if (const auto at = active_.find(number); at != active_.end()) at->second.job->warm();
}

// Null if it has ended meanwhile, or was taken back.
JobOwner::Active* JobOwner::current(const wire::JobClaim& dispatch) {
  const auto at = active_.find(dispatch.job_number);
  return at != active_.end() && at->second.job->dispatch->token == dispatch.token ? &at.value() : nullptr;
}

void JobOwner::load_payload(Turn& turn, const Job& job) {
  auto into = std::make_shared<Job>();
  into->number = job.number;
  into->payload_bytes = job.payload_bytes;
  turn.read([this, into, token = job.dispatch->token](const Snapshot& snapshot) -> Continuation {
    return [this, into, token, read = JobReader(snapshot).payload(*into)](Turn& later) {
      Active* active = current({into->number, token});
      if (active == nullptr) return;
      active->job->payload = std::move(into->payload);
      if (read) return leave(later, *active);
      later.found_damage();
      const JobPtr unread = end_dispatch(into->number, Next::kElsewhere);
      if (read.error().code == Code::kNotFound) {
        later.note(LogCode::warning("job.payload_lost"), read.error().message);
        return cancel(later, unread, JobState::kError, read.error().message);
      }
      at_hand_.tell(later, read.error());
      journal_.change(later, *unread);
      set_aside(later, unread->number, queues_.lane(unread->lane), kAsidePayload);
    };
  });
}

// What is on record of the dispatch is as safe as the job now. Where the disk took so long that the credit went to
// another owner, the job waits for the next: taken back, it would fare the same each time.
void JobOwner::leave(Turn& turn, Active& active) {
  Window& window = *active.window;
  window.left = turn.mono;
  if (!window.open()) return take_back(turn, active.job->number);
  if (window.sender.credit() > 0) return send_item(turn, active);
  end_stage(active);
  active.stage = Stage::kRecorded;
  ++window.leaving;
  window.bytes += active.bytes;
  window.recorded.push_back(active.job->number);
}

void JobOwner::send_recorded(Turn& turn, Window& window) {
  while (!window.recorded.empty() && window.open() && window.sender.credit() > 0) {
    send_item(turn, active_.at(window.recorded.front()));
  }
}

// Gives back what it holds for the stage that it is in.
void JobOwner::end_stage(Active& active) {
  const auto number = active.job->number;
  if (active.stage == Stage::kDetached) {
    detached_.erase({active.job->dispatch->consumer, number});
    return;
  }
  Window& window = *active.window;
  dispatcher_.changed(window);
  if (active.stage == Stage::kSent) {
    window.sender.end_flight(active.item);
    return;
  }
  --window.leaving;
  window.bytes -= active.bytes;
  if (active.stage == Stage::kRecorded) {
    window.recorded.erase(std::find(window.recorded.begin(), window.recorded.end(), number));
    return;
  }
  if (leaving_bytes_ >= limits::kLeavingBytes) dispatcher_.resume();
  leaving_bytes_ -= active.bytes;
}

// Only here it gets its number in the window, since one that comes late counts as lost.
void JobOwner::send_item(Turn& turn, Active& active) {
  end_stage(active);
  active.stage = Stage::kSent;
  Window& window = *active.window;
  Job& job = *active.job;
  const auto granted = may_grant(turn, job, window) ? window.report_sent : 0;
  active.may_run = !job.extended->asks() || granted != 0;
  if (window.sender.flights() == 0) {  // a lease begins with its job
    window.heard = turn.mono;
    window.lease = {};
  }
  window.lease = std::max(window.lease, job.extended->lease);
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
  item.result_bytes = limits::kResultBytes;
  const auto terms = window.takes_orders
                         ? terms_of(job, queues_.lane(job.lane), queues().tasks(), turn.wall, granted, active.shared_place)
                         : Bytes{};
  item.terms = terms;
  item.added = job.added;
  item.priority = active.urgency;
  if (window.takes_level) item.level = kProtocolLevel;
  item.last_attempt = item.attempt >= max_attempts_of(job, window.queue->spec, queues().tasks());
  if (job.payload.size() > limits::kChunkBytes) {
    item.payload.blob = turn.next_blob();
    wire::cut_blob(item.payload.blob, job.payload, limits::kChunkBytes,
                   [&](Bytes piece) { turn.send(window.key.node, wire::Lane::kData, std::move(piece)); });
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
  message.reserve(160 + item.topic.size() + item.params.size() + item.payload.inlined.size());
  wire::encode(message, item);
  turn.send(window.key.node, wire::Lane::kData, std::move(message));
  job.drop_bulk();
}

}  // namespace headrace::job
