// The data structures of Queues (queues.h). Only Queues changes them.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <vector>

#include "core/base/inline_text.h"
#include "core/base/name_index.h"
#include "core/call/queue_metrics.h"
#include "core/job/queues/hour_count.h"
#include "core/job/queues/place_list.h"
#include "core/job/queues/sorted_lanes.h"
#include "core/job/queues/topic_progress.h"
#include "core/job/topic_set.h"
#include "core/job_store/ids/tombstones.h"
#include "core/job_store/record.h"
#include "core/queue/queue_spec.h"
#include "headrace/queue.h"

namespace headrace::job {

using QueueNumber = std::uint32_t;     // Valid for as long as the owner runs.
using ReadySetNumber = std::uint64_t;  // Never reused.
struct Lane;
struct Queue;

// The place of a job that came with its queue: after a job that waits for its retry, and before all
// jobs that were added here.
inline Place place_ahead(const Standing& job) {
  return {TransferState::kHighestRank + 1 -
              std::min(job.extended->travel.rank, TransferState::kHighestRank),
          job.number};
}

// The lowest rank runs first.
struct Rank {
  std::uint64_t tier = 0;
  std::uint64_t round = 0;  // Only for round-robin queues.
  Place place{};
  auto operator<=>(const Rank&) const = default;
};

// The places of a queue that jobs at another owner take: see core/engine/succession/place_holds.h.
struct PlacesElsewhere {
  std::map<std::string, std::uint64_t, std::less<>> groups{};  // The places taken in each group.
  bool all_groups = false;                                     // No job of any group may start.
  std::uint64_t running = 0;                                   // Counts for the concurrency.
  std::string node{};                                          // The name of that owner.
  std::set<std::uint32_t> full_groups{};     // No job of these groups may start. By hash_of_key().
  std::set<std::uint32_t> failing_groups{};  // The full groups that a failing job holds up there.

  std::uint64_t in_group(std::string_view name) const {
    if (all_groups || (!full_groups.empty() && full_groups.contains(hash_of_key(name))))
      return kNoLimit / 2;
    const auto at = groups.empty() ? groups.end() : groups.find(name);
    return at != groups.end() ? at->second : 0;
  }
  bool operator==(const PlacesElsewhere&) const = default;
};

// The lanes of an ordered queue, or of one key. Their jobs start in one order, under one limit.
struct Group : InlineText<Group> {
  std::string_view name() const { return text(); }

  std::uint32_t index = 0;  // In queue->groups.
  Queue* queue = nullptr;
  SortedLanes<Place> heads;      // The lanes in which jobs wait, by their first job.
  Lane* next = nullptr;          // The first of those lanes, if its job may start.
  const Lane* paused = nullptr;  // A lane whose job holds up the group between two runs.
  std::uint64_t busy = 0;
  std::size_t lanes = 0;
  std::uint64_t last_started = 0;  // The number of the job that started last, or 0 if unknown.
};

// The jobs that one queue offers to the consumers of one set of topics.
struct ReadySet {
  ReadySetNumber number = 0;
  Queue* queue = nullptr;
  TopicSet topics;
  std::map<Rank, Lane*> ready{};  // For each lane set, the first lane that has a job to start.
  std::uint64_t offered = 0;      // The number of jobs that may start.
  std::uint64_t starts = 0;
  bool grown = false;
  unsigned sweeps = 0;  // While sweeps are in progress, the set is incomplete and offers nothing.
  bool closed = false;  // A closed set is kept until no lane set refers to it.
  // For ReadAhead: how many of the next jobs are prefetched, and how many the last read covered.
  std::size_t ahead = 0, stride = 0;
  bool runs_short = false;
};

struct Queue {
  QueueNumber number = 0;
  QueueSpec spec{};
  bool used = false;          // The queue has had a lane.
  std::string halted{};       // Why the queue starts no job at this owner.
  std::uint64_t version = 0;  // The version of its home record.
  std::uint64_t unfinished = 0, waiting = 0, running = 0;
  std::uint64_t parents = 0;    // Unfinished jobs that wait for their parts.
  std::uint64_t borrowers = 0;  // Running jobs that use the place of a waiting run.
  std::uint64_t sharers = 0;    // Running jobs that are lined up in another job's place.
  bool departs = false;         // The queue is halted only so that its jobs can leave.
  PlacesElsewhere elsewhere{};
  std::size_t lane_sets = 0;
  std::size_t grouped = 0;       // The number of lanes that are in groups.
  std::size_t outdated = 0;      // Lanes that may be in the wrong group. No job starts meanwhile.
  std::uint64_t layout = 0;      // Changes whenever the lanes must be grouped or indexed again.
  std::uint64_t lane_moves = 0;  // Changes whenever waiting jobs move between its lanes.
  std::deque<Group::Ptr> groups{};  // In no particular order.
  NameIndex<Group> groups_by_name{};
  std::set<ReadySetNumber> ready_sets{};
  MonoTime paid = MonoTime::min();  // The starts that the rate allows are used up until then.
  MonoTime opens_at = kNever;
  MonoTime granted = MonoTime::min();  // The time of the last start that was granted.
  // Jobs below `old_below` have waited for `aging`. Those below `aging_below` will at `ages_at`.
  std::uint64_t old_below = 0, aging_below = 0;
  MonoTime ages_at{};
  std::map<std::string, JobFigures, std::less<>> figures{};  // By topic, since the owner started.
  std::map<Place, Lane*> oldest{};  // With drop_oldest, the first head of each lane set.
  HourCount recent_successes{};
  call::QueueTotals totals{};
  // As of the last scan for the metrics (QueueStatistics).
  std::uint64_t unconsumed = 0;
  Micros oldest_wait{};
  std::uint64_t departed = 0;  // Jobs that have finished or have left for another owner.

  // The slots of the queue's `concurrency` that are in use.
  std::uint64_t places_taken() const { return running - borrowers - sharers + elsewhere.running; }
  std::uint64_t length() const { return unfinished - running; }
  // What max_length limits. Waiting parents could otherwise keep their own parts out.
  std::uint64_t limited_length() const { return length() - parents; }
};

inline std::uint64_t places_taken_in(const Group& group) {
  return group.busy + group.queue->elsewhere.in_group(group.name());
}

// A list that never copies millions of lanes in order to grow, and allocates nothing for one lane.
class LaneList final {
 public:
  bool empty() const { return first_ == nullptr; }
  std::size_t size() const { return empty() ? 0 : 1 + rest_->size(); }
  Lane* operator[](std::size_t at) const { return at == 0 ? first_ : (*rest_)[at - 1]; }
  Lane*& operator[](std::size_t at) { return at == 0 ? first_ : rest_.edit()[at - 1]; }
  Lane*& back() { return (*this)[size() - 1]; }
  void push_back(Lane* lane) { (empty() ? first_ : rest_.edit().emplace_back()) = lane; }
  void pop_back() {
    if (size() > 1) return rest_.edit().pop_back();
    first_ = nullptr;
  }

 private:
  Lane* first_ = nullptr;
  Rare<std::deque<Lane*>> rest_;
};

struct LaneSetName {
  std::string topic{};
  std::string queue{};  // The queue that its jobs asked for.
  std::uint8_t priority = 0;
  auto operator<=>(const LaneSetName&) const = default;
};

// The lanes that differ only in their key. They share a queue and its ready sets, so ready sets and
// statistics deal with one lane set instead of a million keys.
struct LaneSet {
  const LaneSetName* name = nullptr;
  std::uint64_t serial = 0;
  Queue* queue = nullptr;
  std::uint64_t shapes = 0;  // The version of the queues' shapes by which `queue` was chosen.
  std::uint64_t layout = 0;  // Queue::layout when the lane set joined the queue.
  LaneList lanes;
  std::size_t outdated = 0;  // This many of the first lanes may be in the wrong group.
  std::vector<ReadySet*> ready_sets;
  JobFigures* figures = nullptr;

  std::uint64_t unfinished = 0, waiting = 0, running = 0, offered = 0;  // Sums over its lanes.
  std::uint64_t parents = 0;
  SortedLanes<Rank> ready;   // The lanes that have a job to start.
  SortedLanes<Place> heads;  // The lanes in which jobs wait, by their first job.
  bool in_oldest = false;    // Its first head is listed in queue->oldest.
  mutable TopicProgress progress;

  // Of the topic in its present queue, with any priority.
  std::uint64_t successes() const {
    const auto found = queue->figures.find(name->topic);
    return found != queue->figures.end() ? found->second.succeeded : 0;
  }
  void on_failure(MonoTime now, Nanos took, std::uint64_t job, bool is_planned = false) const {
    progress.follow_successes(successes());
    progress.on_failure(now, took, job, is_planned);
  }
};

// A lane is a FIFO sub-queue, which holds the waiting jobs of one LaneName.
// There may be millions of lanes, so the order of the fields avoids padding.
struct Lane : InlineText<Lane> {
  explicit Lane(LaneSet& its) : lane_set(its), topic(its.name->topic), queue(its.queue) {}

  std::uint8_t priority = 0;
  bool stored = false;  // The lane has a row in the store.
  LaneNumber number = 0;
  LaneSet& lane_set;
  const std::string& topic;
  Queue* const& queue;
  std::uint32_t index = 0;  // In lane_set.lanes.

  std::uint32_t running = 0;
  std::uint32_t pausing = 0;  // Jobs that are between two attempts.
  std::uint32_t holding = 0;  // Jobs that keep their ordering key while they wait for a workflow.
  std::uint64_t unfinished = 0;  // Includes the jobs that are not due yet.
  std::uint64_t failed_job = 0;  // In a strict lane, the job that waits for its next attempt, or 0.
  PlaceList waiting;

  Place head;  // The place of the first waiting job, or zero. It is the key in both `heads`.
  Group* in = nullptr;        // The lane's group, if its jobs have an order.
  std::uint64_t busy = 0;     // The lane's part of in->busy.
  std::uint64_t offered = 0;  // The jobs that it offers to its ready sets, under `rank`.
  Rank rank;

  std::string_view key() const { return text(); }
  LaneName name() const { return {topic, priority, lane_set.name->queue, key()}; }
  // Whether each job of the lane's group begins only after the previous job's final state.
  bool strict() const { return in && queue->spec.shape.per_key == 0; }
};

template <>
inline Place LaneKey<Place>::operator()(const Lane& lane) const {
  return lane.head;
}
template <>
inline Rank LaneKey<Rank>::operator()(const Lane& lane) const {
  return lane.rank;
}

}  // namespace headrace::job
