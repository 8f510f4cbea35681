// TopicWatch: measures for how long each topic of an owner has been without a success, while it
// had due jobs or unsuccessful runs.
//
// Each clock is a part of a lane set, so it ends with its topic. A pass over all lane sets takes one
// slice in each look, and keeps only the longest waits of each queue.
//
// Owned by the ProgressWatch. One thread. The arguments of the constructor must outlive the watch.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/base/discard_streak.h"
#include "core/job/owner/views/queue_inspector.h"
#include "core/peer/worker_poll.h"

namespace headrace::job {
class JobOwner;
}

namespace headrace::progress {

class TopicWatch final {
 public:
  // `failing` and `hanging` are the lists in StoreParts. The watch continues and updates them.
  TopicWatch(job::JobOwner& owner, Turn& turn, WorkerPoll workers,
             std::map<std::string, WallTime>& failing, job::HangLimits& hanging)
      : owner_(owner),
        turn_(turn),
        workers_(std::move(workers)),
        failing_(failing),
        inherited_(failing),
        hanging_(hanging) {}

  // `now` leaves out the time for which the node stood still. With `restarts`, no wait counts.
  void look(MonoTime now, bool restarts);
  bool is_in_pass() const { return next_.has_value(); }
  bool is_idle() const { return !has_due_jobs_ && losses_.empty() && discards_.empty(); }
  const std::vector<call::WaitingWork>& waits() const { return waits_; }  // Of the last pass.

 private:
  struct Found {
    call::WaitingWork work;
    std::uint64_t job = 0;
    job::LaneSetName lane_set;
  };
  // A queue loses jobs that have waited without an excuse. Their topics may be too short-lived for
  // their own clocks.
  struct Losses {
    MonoTime first{}, last{};
    call::WaitingWork::Cause cause{};
    std::string topic{};
  };
  struct Discards {  // Of a suspended queue.
    DiscardStreak streak{};
    std::string topic{};
  };
  using LaneSetKey = std::pair<job::LaneSetName, call::WaitingWork::Cause>;
  struct NamedJob {
    JobId id{};
    std::string error{};
  };

  void look_at(job::QueueInspector& inspector, const job::LaneSet& topic, MonoTime now,
               bool is_due);
  void look_at_runs(job::QueueInspector& inspector, const job::LaneSet& topic, MonoTime now);
  void keep(const job::LaneSet& topic, call::WaitingWork work, std::uint64_t job);
  void list_failing_topics();
  void list_hanging_topics(const job::Queues& queues);
  void end_pass(const job::Queues& queues, MonoTime now);
  void name_job(Found& found);

  job::JobOwner& owner_;
  Turn& turn_;
  WorkerPoll workers_;
  std::map<std::string, WallTime>& failing_;
  std::map<std::string, WallTime> inherited_;  // Only for the first pass.
  job::HangLimits& hanging_;
  job::HangLimits exceeded_limits_;  // In this pass.
  std::optional<job::LaneSetName> next_;
  bool has_due_jobs_ = false;
  // By queue and cause, the longest wait first.
  std::map<std::pair<job::QueueNumber, call::WaitingWork::Cause>, std::vector<Found>> found_;
  std::map<job::QueueNumber, Losses> losses_;
  std::map<job::QueueNumber, Discards> discards_;
  std::map<LaneSetKey, NamedJob> jobs_, earlier_jobs_;
  std::vector<call::WaitingWork> waits_;
};

}  // namespace headrace::progress
