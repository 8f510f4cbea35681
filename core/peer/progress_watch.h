// ProgressWatch: collects the facts about a node's progress, and logs the node's stalls.
//
// About once a second, it asks each part what waits there, and compares the part's counters with
// those of the last look. The TopicWatch does that for the jobs.
// No look visits a waiting job or event. stalls.h has the rule that judges the facts.
//
// Owned by the Peer. One thread. The arguments of the constructor must outlive the watch.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/engine/store_parts.h"
#include "core/peer/stalls.h"
#include "core/peer/write_watch.h"

namespace headrace::job {
struct Queue;
}

namespace headrace::progress {

class TopicWatch;

class ProgressWatch final {
 public:
  // `store` is null for a node without one.
  ProgressWatch(NodeContext& node, CallRouter& router, const job::JobIntake& intake,
                StoreParts* store);
  ~ProgressWatch();

  // After the other parts have ended the turn. `synced`: the last commit that is on disk.
  void end_turn(CommitNumber synced);
  void submitted(CommitNumber commit, CommitNumber synced) {
    submitted_ = commit;
    writes_.follow(time(), commit, synced);
  }
  // Call when the loop was stalled. That time does not count against the parts.
  void held_up(Nanos duration) { held_up_ += duration; }
  MonoTime next_look() const;

  void probe_store(Level level);
  // Leaves out the waits that are too short or can never be a stall, so that the report is small.
  call::ProgressReport report() const;
  void metrics(MetricList& out) const;

 private:
  using Key = std::pair<Part, std::string>;
  struct AskedJob {
    MonoTime ask_at{};
    std::optional<JobInfo> info{};
  };
  struct Clock {
    std::uint64_t done = 0;
    MonoTime since{};
  };
  struct Callback {  // Of a durable registration.
    std::uint64_t done = 0;
    MonoTime since = kNever;
    Nanos longest{};  // Of the calls that have succeeded.
  };

  MonoTime time() const { return node_.turn.mono - held_up_; }
  void look();
  bool has_hung_disk() const;
  bool is_halted_on_request(const job::Queue& queue) const;
  void look_at_destinations();
  void look_at_schedules();
  void look_at_skips();
  Micros usual_run_of(const std::string& schedule) const;
  void on_job_read(const std::string& schedule, const JobInfo& job);
  void read_job(const std::string& schedule, const JobId& id);
  void read_key_holder(const std::string& schedule, const ScheduleDefinition& definition);
  // Sets the age of `work` to the time for which the counter `done` has not changed.
  void measure(call::WaitingWork work, std::uint64_t done = 0);
  void log_stalls();

  NodeContext& node_;
  CallRouter& router_;
  const job::JobIntake& intake_;
  StoreParts* const store_;
  WriteWatch writes_;
  std::unique_ptr<TopicWatch> topics_;
  CommitNumber submitted_ = 0;
  Nanos held_up_{};
  MonoTime look_at_{}, look_at_topics_at_{};
  // By cause and subject. The second map is filled only during a look.
  std::map<std::pair<call::WaitingWork::Cause, std::string>, Clock> clocks_, earlier_clocks_;
  std::vector<call::WaitingWork> waits_;         // As of the last look.
  std::map<std::string, AskedJob> skipped_for_;  // The job that holds up each schedule.
  std::map<std::string, Micros> longest_runs_;   // The successes that made each schedule skip.
  std::map<std::string, Callback> callbacks_;
  std::set<Key> logged_;
};

}  // namespace headrace::progress
