// Queues: the jobs that wait for a consumer, and which of them is next for whom.
//
// A lane is a topic at one priority, in the first queue that takes the topic. A feed is what the consumers of
// one pattern get from one queue: its lanes that have a job to start, in the policy's order. So a job costs
// O(log lanes) for each pattern that matches it, whatever else there is; only a pattern with wildcards that is
// new, or gone, costs a look at all lanes.
//
// Memory alone, one thread: the standings of the jobs build it anew at each start.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "core/job/queue_policy.h"
#include "core/job_store/record.h"
#include "core/topic/topic_tree.h"

namespace headrace::job {

using QueueNumber = std::uint32_t;
using FeedNumber = std::uint64_t;  // never given again
struct Feed;

struct Lane : LaneView {
  LaneNumber number = 0;
  QueueNumber queue = 0;
  bool stored = false;           // has a row
  std::uint64_t unfinished = 0;  // delayed ones, too
  std::uint64_t offered = 0;     // to its feeds, under `rank`
  Rank rank;
  std::vector<Feed*> feeds;
};

struct Feed {
  FeedNumber number = 0;
  QueueNumber queue = 0;
  TopicPattern topics;
  std::map<Rank, Lane*> ready{};
  std::uint64_t offered = 0;  // jobs
  bool grown = false;
  // Kept by ReadAhead: how many of its next jobs it has seen to, and how many the last time.
  std::size_t ahead = 0, stride = 0;
  bool runs_short = false;
};

class Queues final {
 public:
  static constexpr std::size_t kIdleLanes = 256;  // are kept, as most topics come again

  // Behind `named` stands the queue `default`, which takes any topic.
  explicit Queues(std::vector<QueueConfig> named);
  QueueNumber size() const { return static_cast<QueueNumber>(queues_.size()); }
  const std::string& name(QueueNumber queue) const { return queues_[queue].name; }

  // What the store holds comes first. A lane without a topic is in no feed.
  Lane& restore(LaneNumber number, std::string_view topic, std::uint8_t priority);
  void restore_waiting(LaneNumber lane, std::uint64_t job);  // numbers ascend
  void restored();
  Lane* find(LaneNumber number) { return number < lanes_.size() ? lanes_[number].get() : nullptr; }
  Lane& lane(LaneNumber number) { return *lanes_[number]; }
  std::size_t lanes() const { return lanes_.size() - free_.size(); }

  // A job's way: it is admitted, then waits and runs any number of times, and finishes.
  Lane& admit(std::string_view topic, std::uint8_t priority);
  void push(Lane& lane, const Place& place);
  Place start(Lane& lane);
  // With a place it waits there again.
  void stop(Lane& lane, std::optional<Place> back = {});
  void finish(Lane& lane);
  void forget_idle(const std::function<void(const Lane&)>& forgotten);
  std::uint64_t waiting() const { return waiting_; }

  Feed& open_feed(QueueNumber queue, const TopicPattern& topics);  // or the one that is open
  void close_feed(const Feed& feed);
  Feed* feed(FeedNumber number);  // null: closed
  std::size_t feeds() const { return feeds_.size(); }
  // Those that have been offered jobs since the last call.
  std::vector<FeedNumber> take_grown();
  // The jobs that are likely to start next, in that order.
  std::vector<std::uint64_t> upcoming(const Feed& feed, std::size_t most) const;

 private:
  Lane& make_lane(LaneNumber number, std::string_view topic, std::uint8_t priority);
  void enter_found();
  void offer(Lane& lane);
  void each_lane(const Feed& feed, const std::function<void(Lane&)>& use);

  std::vector<QueueConfig> queues_;
  std::vector<std::unique_ptr<Lane>> lanes_;
  std::vector<LaneNumber> free_;
  std::unordered_multimap<std::string_view, Lane*> by_topic_;
  std::set<LaneNumber> idle_;
  std::uint64_t waiting_ = 0;
  std::vector<std::pair<LaneNumber, std::uint32_t>>
      found_;  // not entered yet: by how far above first_found_
  std::uint64_t first_found_ = 0;

  std::unordered_map<FeedNumber, Feed> feeds_;
  TopicTree<std::vector<Feed*>> by_pattern_;
  FeedNumber last_feed_ = 0;
  std::vector<FeedNumber> grown_;
};

}  // namespace headrace::job
