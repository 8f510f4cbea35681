// Queues: holds the jobs that wait for a consumer, and decides which job each consumer gets next.
//
// A job waits in a lane (lane.h). Lanes that differ only in their key form a lane set. A lane set
// belongs to the queue that takes its topic, and offers its jobs to that queue's ready sets, one
// for each consumed pattern. So a job costs only O(log lanes) for each pattern that matches it. No
// call handles more than kSlice lane sets or lanes. Larger changes continue in the following turns
// (queues_sweep.cc). Running jobs stay counted through such a change.
//
// One thread. Nothing is stored, because the owner rebuilds the queues from the jobs at each start.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <unordered_map>

#include "core/job/queues/lane.h"
#include "core/queue/queue_table.h"
#include "core/topic/topic_tree.h"

namespace headrace::job {

// The jobs of a queue that have the same group name share an order. Empty for a job without an order.
std::optional<std::string_view> group_name(QueueType type, std::string_view topic,
                                           std::string_view key);

class Queues final {
 public:
  static constexpr std::size_t kIdleLanes = 256;  // Idle lanes are kept, since most topics recur.
  static constexpr std::uint64_t kOldShare = 8;   // One start in this many goes to an aged job.
  static constexpr std::string_view kOtherTopics = "(others)";
  static constexpr std::size_t kSlice = 2048;  // Lane sets or lanes per turn. Takes a few ms.

  explicit Queues(QueueTablePtr table);
  // Adopts a new table. Returns true if lanes may now belong to other queues or groups.
  bool follow(QueueTablePtr table);
  // Whether every lane set and lane is where the table and the open ready sets put it.
  bool settled() const { return sweeps_.empty() && regrouping_.empty(); }
  // While this is true, some lane sets are still counted in the queues of an earlier table.
  bool reshaping() const { return reshapes_ > 0; }
  // Puts one lane into its queue and group at once.
  void settle(Lane& lane);
  const QueueTablePtr& table() const { return table_; }
  std::deque<Queue>& all() { return queues_; }  // Includes queues that have left the table.
  const std::deque<Queue>& all() const { return queues_; }
  Queue& of(const QueueSpec& spec) { return *by_name_.at(spec.name); }
  void use(Queue& queue) { newly_used_ |= !std::exchange(queue.used, true); }
  bool take_newly_used() { return std::exchange(newly_used_, false); }

  // Call these three first, for the stored jobs. A lane without a topic is in no ready set.
  Lane& restore(LaneNumber number, const LaneName& name);
  void restore_waiting(LaneNumber lane, std::uint64_t job);  // Job numbers must ascend.
  void restored();
  Lane* find(LaneNumber number) { return number < lanes_.size() ? lanes_[number].get() : nullptr; }
  Lane* find(const LaneName& name);
  Lane& lane(LaneNumber number) { return *lanes_[number]; }
  std::size_t lane_numbers() const { return lanes_.size(); }  // All lane numbers are below this.
  std::size_t lanes() const { return lanes_.size() - free_.size(); }
  const std::map<LaneSetName, LaneSet>& lane_sets() const { return lane_sets_; }

  // A job is admitted, then waits, runs and pauses any number of times, and finishes.
  Lane& admit(const LaneName& name);
  // Admits and pushes jobs with consecutive numbers. The lane has just admitted another job.
  void admit_waiting(Lane& lane, std::uint64_t first, std::size_t count);
  void push(Lane& lane, const Place& place);
  void push_ahead(Lane& lane, const Place& place);
  void remove(Lane& lane, std::uint64_t waiting);
  Place start(Lane& lane);
  void start_out_of_turn(Lane& lane);  // For a job that has been removed from the lane.
  // Starts such a job in a waiting run's slot. Until repay(), it does not count for `concurrency`.
  void borrow(Lane& lane);
  void repay(Lane& lane) { --lane.queue->borrowers; }
  // With `back`, the job waits at that place again.
  void stop(Lane& lane, std::optional<Place> back = {});
  void pause(Lane& lane);
  // With `last`, the job waits at that place, or at the front of a strict lane.
  void end_pause(Lane& lane, std::optional<Place> last = {});
  void finish(Lane& lane);
  // These two give admitted jobs another lane. Call admit() for the new lane and leave() for the
  // old lane, once for each job. move_waiting() moves the jobs that wait, and keeps their places.
  void leave(Lane& lane);
  void move_waiting(Lane& from, Lane& to, std::set<std::uint64_t> jobs);
  // These two count the admitted jobs that wait for their parts.
  static void add_parent(Lane& lane) { ++lane.lane_set.parents, ++lane.queue->parents; }
  static void remove_parent(Lane& lane) { --lane.lane_set.parents, --lane.queue->parents; }
  void hold_key(Lane& lane) { ++lane.holding, changed(lane); }
  void release_key(Lane& lane) { --lane.holding, changed(lane); }
  void forget_idle(const std::function<void(const Lane&)>& forgotten);
  std::uint64_t waiting() const { return waiting_; }
  static JobFigures& figures_of(Lane& lane);

  ReadySet& open_ready_set(Queue& queue, const TopicSet& topics);  // Reuses an equal open set.
  void close_ready_set(ReadySet& ready_set);
  ReadySet* ready_set(ReadySetNumber number);  // Null if the set is closed.
  std::size_t ready_sets() const { return ready_sets_.size(); }

  // --- Choosing the next job: queues_order.cc.
  // Call once a turn, before any job starts. `next_job` is the number that the next job will get.
  void advance(MonoTime now, std::uint64_t next_job);
  MonoTime next_timer() const { return settled() ? opens_at_ : now_; }
  // No job starts while the queues are held.
  void hold(bool held);
  bool is_held() const { return held_; }
  void halt(Queue& queue, std::string why);
  void set_elsewhere(Queue& queue, const PlacesElsewhere& places);
  // How many jobs may start now under the limits of the queue as a whole.
  std::uint64_t room(const Queue& queue) const;
  // Whether that waiting job may borrow a slot now. `in_group`: the lender is in the job's group.
  bool may_borrow(const Lane& lane, std::uint64_t job, bool in_group) const;
  // Whether the next job of this ready set is the next of its queue, and lacks only a free place.
  bool may_share(const ReadySet& ready_set) const;
  std::uint64_t offered(const ReadySet& ready_set) const {
    return ready_set.sweeps > 0 ? 0 : std::min(ready_set.offered, room(*ready_set.queue));
  }
  // A job of a queue with a rate is about to reach its handler. Returns how long the job must wait.
  // The start is booked, unless the wait is longer than kLongestStartWait.
  Nanos book_start(Queue& queue, MonoTime now);
  // Returns the ready sets that have gained jobs to start since the last call.
  std::vector<ReadySetNumber> take_grown();
  bool has_grown() const { return !grown_.empty(); }
  static Lane& next(const ReadySet& ready_set);
  // The jobs that are likely to start next, in that order.
  std::vector<std::uint64_t> upcoming(const ReadySet& ready_set, std::size_t most) const;
  // The waiting jobs of a queue with drop_oldest, the oldest first, except the `spared` ones.
  static std::vector<std::uint64_t> oldest(const Queue& queue, std::size_t most,
                                           const std::function<bool(std::uint64_t)>& spared);

  void invariants() const;  // See core/base/invariant.h.

 private:
  struct TopicRange {
    std::string prefix{};
    bool exact = false;
    bool covers(std::string_view topic) const {
      return exact ? topic == prefix : topic.starts_with(prefix);
    }
    bool operator==(const TopicRange&) const = default;
  };
  struct Sweep {
    TopicRange range;
    std::optional<LaneSetName> next{};         // Set once the sweep has begun.
    std::vector<ReadySetNumber> ready_sets{};  // These wait for the end of the sweep.
    bool reshapes = false;
  };
  struct LaneHash {
    std::size_t operator()(const LaneName& name) const;
  };

  Lane& make_lane(LaneNumber number, const LaneName& name);
  void erase_lane(Lane& lane);
  void regroup(Lane& lane);
  void leave_group(Lane& lane);
  void came(Lane& lane, std::uint64_t jobs = 1);  // Jobs have begun to wait in the lane.
  void went(Lane& lane, std::uint64_t jobs = 1);
  void enter_found();

  // queues_sweep.cc
  void sweep_for(ReadySet& ready_set);
  void sweep_for(ReadySet& ready_set, const TopicPattern& topics);
  void swept(ReadySet& ready_set);
  Sweep& plan_sweep(TopicRange range);
  void sweep_some();
  void refresh(LaneSet& lane_set);
  void join_queue(LaneSet& lane_set, Queue& queue);
  void leave_queue(LaneSet& lane_set);
  void set_outdated(LaneSet& lane_set, std::size_t lanes);
  void attach_ready_sets(LaneSet& lane_set);

  // queues_order.cc
  void changed(Lane& lane);
  void offer_next(Group& group);
  void offer(Lane& lane, std::uint64_t jobs);
  void grow(ReadySet& ready_set);
  void reopen(Queue& queue);
  void reopen_all();
  bool is_stopped(const Queue& queue) const;
  std::uint64_t room_by_rate(const Queue& queue) const;
  void pay(Queue& queue);

  QueueTablePtr table_;
  std::deque<Queue> queues_;
  std::map<std::string, Queue*> by_name_;
  bool newly_used_ = false, held_ = false;
  MonoTime now_{}, opens_at_ = kNever, ages_at_{};
  std::uint64_t rounds_ = 0;

  std::map<LaneSetName, LaneSet> lane_sets_;
  std::uint64_t last_lane_set_ = 0, last_layout_ = 0, shapes_ = 0;
  std::deque<Sweep> sweeps_;
  unsigned reshapes_ = 0;                         // How many of these sweeps reshape queues.
  std::map<std::uint64_t, LaneSet*> regrouping_;  // The lane sets with outdated lanes, by serial.

  std::deque<Lane::Ptr> lanes_;
  std::deque<LaneNumber> free_;
  NameIndex<Lane, LaneHash> lanes_by_name_;
  std::set<LaneNumber> idle_;
  std::uint64_t waiting_ = 0;
  // Restored jobs that are not in their lanes yet. Each number is an offset from first_found_.
  std::vector<std::pair<LaneNumber, std::uint32_t>> found_;
  std::uint64_t first_found_ = 0;

  std::unordered_map<ReadySetNumber, ReadySet> ready_sets_;
  TopicTree<std::vector<ReadySet*>> by_pattern_;
  ReadySetNumber last_ready_set_ = 0;
  std::vector<ReadySetNumber> grown_;
};

}  // namespace headrace::job
