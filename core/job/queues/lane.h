// The parts of Queues (queues.h), which alone changes them.
#pragma once

#include <map>
#include <numeric>
#include <set>
#include <vector>

#include "core/call/queue_metrics.h"
#include "core/job/queues/hour_count.h"
#include "core/job/queues/place_list.h"
#include "core/job/queues/sorted_lanes.h"
#include "core/job/topic_set.h"
#include "core/job_store/record.h"
#include "core/queue/queue_spec.h"
#include "headrace/queue.h"

namespace headrace::job {

using QueueNumber = std::uint32_t;     // for as long as the owner runs
using ReadySetNumber = std::uint64_t;  // never given again
struct Lane;
struct Queue;

// The place of a job that came with its queue: after a job that waits for its retry, and before all
// jobs that were added here.
inline Place place_ahead(const Standing& job) {
  return {TransferState::kHighestRank + 1 -
              std::min(job.extended->travel.rank, TransferState::kHighestRank),
          job.number};
}

// The lowest runs first.
struct Rank {
  std::uint64_t tier = 0;
  std::uint64_t round = 0;  // where lanes take turns
  Place place{};
  auto operator<=>(const Rank&) const = default;
};

// The places of a queue that jobs at another owner take: see core/engine/place_holds.h.
struct PlacesElsewhere {
  std::map<std::string, std::uint64_t, std::less<>> groups{};  // The places taken in each group.
  bool all_groups = false;                                     // No job of any group may start.
  std::uint64_t running = 0;                                   // Counts for the concurrency.
  std::string node{};                                          // The name of that owner.

  std::uint64_t in_group(std::string_view name) const {
    if (all_groups) return kNoLimit / 2;
    const auto at = groups.empty() ? groups.end() : groups.find(name);
    return at != groups.end() ? at->second : 0;
  }
  bool operator==(const PlacesElsewhere&) const = default;
};

// Lanes whose jobs start in one order, and only so many at a time: all of an ordered queue, or those of a key.
struct Group {
  Queue* queue = nullptr;
  std::string_view name;         // its key in queue->groups
  std::map<Place, Lane*> heads;  // of those in which jobs wait
  Lane* next = nullptr;          // the first, if it may start
  std::uint64_t busy = 0;
  std::size_t lanes = 0;
  std::uint64_t last_started = 0;  // The number of that job, or 0 if it is not known.
};

// What the consumers of one set of topics get from one queue.
struct ReadySet {
  ReadySetNumber number = 0;
  Queue* queue = nullptr;
  TopicSet topics;
  std::map<Rank, Lane*> ready{};  // of each lane set, the first lane that has a job to start
  std::uint64_t offered = 0;      // jobs
  std::uint64_t starts = 0;
  bool grown = false;
  unsigned sweeps = 0;  // under way for it: until they end, it lacks lane sets and offers nothing
  bool closed = false;  // it is kept until no lane set refers to it
  // Kept by ReadAhead: how many of its next jobs it has seen to, and how many the last time.
  std::size_t ahead = 0, stride = 0;
  bool runs_short = false;
};

struct Queue {
  QueueNumber number = 0;
  QueueSpec spec{};
  bool used = false;          // has had a lane
  std::string halted{};       // why it starts nothing at this owner
  std::uint64_t version = 0;  // of its home
  std::uint64_t unfinished = 0, waiting = 0, running = 0;
  std::uint64_t borrowers = 0;  // running jobs that use the place of a waiting run
  std::uint64_t sharers = 0;    // running jobs that are lined up in another job's place
  bool departs = false;         // it is halted only so that its jobs can leave
  PlacesElsewhere elsewhere{};
  std::size_t lane_sets = 0;
  std::size_t grouped = 0;   // lanes
  std::size_t outdated = 0;  // lanes that may be in the wrong group; nothing starts meanwhile
  std::uint64_t layout = 0;  // a new number whenever its lanes must be grouped or indexed anew
  std::map<std::string, Group, std::less<>> groups{};
  std::set<ReadySetNumber> ready_sets{};
  MonoTime paid = MonoTime::min();  // by its rate, starts are used up until then
  MonoTime opens_at = kNever;
  MonoTime granted = MonoTime::min();  // the time of the last start that a handler was allowed
  // Jobs below the one have waited for `aging`, and those below the other will have at `ages_at`.
  std::uint64_t old_below = 0, aging_below = 0;
  MonoTime ages_at{};
  std::map<std::string, JobFigures, std::less<>> figures{};  // since the owner started, by topic
  std::map<Place, Lane*> oldest{};  // only with drop_oldest: the first head of each lane set
  HourCount recent_successes{};
  call::QueueTotals totals{};
  // As of the last scan for the metrics (QueueStatistics).
  std::uint64_t unconsumed = 0;
  Micros oldest_wait{};
  // These tell whether the queue makes progress (queue_inspector.h).
  std::uint64_t departed = 0;   // jobs that have finished or have left for another owner
  std::uint64_t postponed = 0;  // hand-backs with a stated delay
  // The last job that was handed back repeatedly without one. The loop is over at `until`, or when
  // outcomes() changes.
  struct HandBackLoop {
    JobId job{};
    MonoTime until = MonoTime::min();
    std::uint64_t outcomes = 0;
  } hand_back_loop{};

  std::uint64_t ended_runs() const {
    return std::accumulate(totals.run.counts.begin(), totals.run.counts.end(), postponed);
  }
  std::uint64_t outcomes() const { return ended_runs() + departed; }
  std::uint64_t places_taken() const {
    return running - borrowers - sharers + elsewhere.running;
  }  // of its concurrency
  std::uint64_t length() const { return unfinished - running; }
};

inline std::uint64_t places_taken_in(const Group& group) {
  return group.busy + group.queue->elsewhere.in_group(group.name);
}

struct LaneSetName {
  std::string topic{};
  std::string queue{};  // that its jobs asked for
  std::uint8_t priority = 0;
  auto operator<=>(const LaneSetName&) const = default;
};

// The lanes that differ only in their key. They share a queue and its ready sets, so ready sets and
// statistics deal with one lane set instead of a million keys.
struct LaneSet {
  const LaneSetName* name = nullptr;
  std::uint64_t serial = 0;
  Queue* queue = nullptr;
  std::uint64_t shapes = 0;  // the version of the queues' shapes by which `queue` was chosen
  std::uint64_t layout = 0;  // of the queue, when the lane set joined it
  std::vector<Lane*> lanes;
  std::size_t outdated = 0;  // the first so many lanes may be in the wrong group
  std::vector<ReadySet*> ready_sets;
  JobFigures* figures = nullptr;

  std::uint64_t unfinished = 0, waiting = 0, running = 0, offered = 0;  // sums over its lanes
  SortedLanes<Rank> ready;   // the lanes that have a job to start
  SortedLanes<Place> heads;  // the lanes in which jobs wait, by their first job
  bool in_oldest = false;    // its first head is listed in queue->oldest
};

// The jobs of one LaneName. They leave in their order.
struct Lane {
  struct Names {
    std::string queue, key;
  };
  struct Membership {
    Group* group = nullptr;
    std::optional<Place> head;  // as that has it
    std::uint64_t busy = 0;     // likewise
  };

  explicit Lane(LaneSet& its) : lane_set(its), topic(its.name->topic), queue(its.queue) {}

  LaneSet& lane_set;
  const std::string& topic;  // the lane set's
  Queue* const& queue;       // the lane set's
  std::size_t index = 0;     // in bundle.lanes

  Rare<Names> asked;
  LaneNumber number = 0;
  std::uint8_t priority = 0;
  bool stored = false;  // has a row
  std::uint32_t running = 0;
  std::uint32_t pausing = 0;     // between two attempts
  std::uint64_t unfinished = 0;  // with those whose time has not come
  PlaceList waiting;

  Place head;  // of its first waiting job, as bundle.heads has it; zero if none waits
  std::unique_ptr<Membership> in;
  std::uint64_t offered = 0;  // to its ready sets, under `rank`
  Rank rank;

  LaneName name() const { return {topic, priority, asked->queue, asked->key}; }
  // None of its group begins before the one ahead has ended for good.
  bool strict() const { return in && queue->spec.shape.per_key == 0; }
};

}  // namespace headrace::job
