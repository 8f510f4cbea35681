// Giving jobs to consumers.
#include <algorithm>
#include <utility>

#include "core/job/job_owner.h"
#include "core/wire/blob.h"
#include "headrace/limits.h"

namespace headrace::job {
namespace {

constexpr Millis kAsideUnread{30'000};
constexpr Millis kAsidePayload{10'000};
// A window full of smaller ones is within its bytes.
constexpr std::size_t kLargeItem = limits::kWindowBytes / limits::kHighWaterMark;

// The store has them.
void drop_bulk(Job& job) {
  if (!job.stored()) return;
  Bytes().swap(job.payload);
  Bytes().swap(job.params);
}

}  // namespace

void JobOwner::set_consumers(Turn& turn, const NodeId& node, Incarnation life,
                             const std::vector<ConsumerAdvert>& adverts) {
  std::set<ConsumerNumber> named;
  for (const auto& advert : adverts) named.insert(advert.number);
  for (Window* window : dispatcher_.of(node)) {
    if (window->life != life) {
      drop_window(turn, *window);
    } else if (!named.contains(window->key.consumer)) {
      dispatcher_.retire(*window);
    }
  }
  for (const auto& advert : adverts) {
    if (dispatcher_.find({node, advert.number}) != nullptr) continue;
    const auto topics = TopicPattern::parse(advert.topics);
    for (QueueNumber queue = 0; topics && queue < queues_.size(); ++queue) {
      dispatcher_.open({.key = {node, advert.number, queue},
                        .id = {advert.number, window_names_[queue]},
                        .life = life,
                        .sender = WindowSender(config_.incarnation, forgotten_ << 32),
                        .heard = turn.mono},
                       *topics);
    }
  }
}

bool JobOwner::dispatch(Turn& turn, Feed& feed, Lane& lane, Window& window) {
  if (leaving_bytes_ >= limits::kLeavingBytes) return false;
  auto at_hand = at_hand_.take(feed, lane.rank.place.job);
  if (!at_hand) return false;
  const Place place = queues_.start(lane);
  if (*at_hand == nullptr) {
    queues_.stop(lane);
    set_aside(turn, place.job, lane, kAsideUnread);
    return true;
  }
  Job& job = **at_hand;
  const wire::Token token{life_, journal_.numbers().take(turn, Numbering::kDispatches)};
  job.dispatch = {token, window.key.node, window.life, window.key.consumer, job.deliveries + 1, turn.wall};
  job.due.reset();
  job.stamp = {};
  ++counts_.dispatched;
  const auto bytes = job.params.size() + job.payload_bytes;
  Active& active = active_[job.number] = {std::move(*at_hand), place.place, Stage::kLeaving, &window, bytes};
  leaving_bytes_ += bytes;
  window.bytes += bytes;
  if (window.leaving++ == window.recorded.size()) window.left = turn.mono;
  if (!job.stored()) {
    leave(turn, active);
    return true;
  }
  journal_.change(turn, job);
  if (job.payload.size() < job.payload_bytes) {
    load_payload(turn, job);  // the read waits for this batch, too
  } else {
    leaving_[job.level].push_back({job.number, token});
  }
  return true;
}

void JobOwner::let_leave(Turn& turn) {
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
      const JobPtr unread = end_dispatch(into->number, Next::kElsewhere);
      if (read.error().code == Code::kNotFound) {
        later.note(unread->error = read.error().message);
        unread->traceback.clear();
        return finish(later, *unread, JobState::kError);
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
  if (!window.open()) return take_back(turn, active.job->number, Charge::kNo);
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
  if (active.stage == Stage::kRecovered) {
    recovered_.erase({active.job->dispatch->consumer, number});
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
  if (window.sender.flights() == 0) window.heard = turn.mono;  // a lease begins with its job
  window.sender.set_want(window.feed->offered + window.recorded.size() + 1);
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
  if (job.payload.size() > limits::kChunkBytes) {
    item.payload.blob = turn.next_blob();
    wire::cut_blob(item.payload.blob, job.payload, limits::kChunkBytes,
                   [&](Bytes piece) { turn.send(window.key.node, wire::Lane::kData, std::move(piece)); });
  } else {
    item.payload.inlined = job.payload;
  }
  active.item = item.head.id();
  if (active.bytes > kLargeItem) {
    window.bytes += active.bytes;
    window.large.emplace_back(active.item, active.bytes);
  }
  Bytes message;
  message.reserve(160 + item.topic.size() + item.params.size() + item.payload.inlined.size());
  wire::encode(message, item);
  turn.send(window.key.node, wire::Lane::kData, std::move(message));
  drop_bulk(job);
}

}  // namespace headrace::job
