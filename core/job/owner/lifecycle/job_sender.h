// JobSender: takes the next job out of a lane that the Dispatcher has chosen, and records its
// dispatch under a new token. It sends the job once the record is committed, the payload is in
// memory and the consumer has credit.
#pragma once

#include "core/job/owner/lifecycle/job_requeuer.h"
#include "core/job/owner/lifecycle/late_keys.h"
#include "core/job/owner/tables/outcome_room.h"

namespace headrace::job {

class JobSender final {
 public:
  JobSender(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
            WaitingJobs& waiting, JobNotifier& notifier, JobFinisher& finisher,
            JobRequeuer& requeuer, LateKeys& late_keys, bool early_dispatch)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        waiting_(waiting),
        notifier_(notifier),
        finisher_(finisher),
        requeuer_(requeuer),
        late_keys_(late_keys),
        early_dispatch_(early_dispatch) {}

  // Starts as many jobs as the consumers have credit for. Call it once a turn.
  void assign_all(Turn& turn);
  // Deals with the first job of `lane`. Returns the window that was served, or null if the lane
  // cannot go on now. With `shared_place`, the job joins that place instead of taking a free one.
  Window* assign(Turn& turn, ReadySet& ready_set, Lane& lane, Window& best,
                 std::uint64_t shared_place = 0);
  // Checks a waiting job just before its start. Returns false if the job must wait for its keys,
  // or has just got them, or has finished instead.
  bool may_start(Turn& turn, const JobPtr& job);
  // The job must have left `lane` already. Without `shared_place`, the job may open a shared place.
  // With 0, the job does not share its place.
  void dispatch(Turn& turn, JobPtr taken, const Place& place, const Lane& lane, Window& window,
                std::uint8_t urgency, std::optional<std::uint64_t> shared_place);
  // Sends the jobs that wait for the window's credit, as far as the credit goes.
  void send_recorded(Turn& turn, Window& window);

  // JobAdmission reports the adds whose jobs may be sent before their commit. Numbers ascend.
  void on_single_add(std::uint64_t number) { single_adds_.push_back(number); }
  void on_ordered_add() { added_in_order_ = true; }

  std::uint64_t dispatched() const { return dispatched_; }
  OutcomeRoom& outcome_room() { return outcome_room_; }

 private:
  bool is_blocked(const Now& now, const Lane& lane, Window& best);
  Window* choose_window(const Now& now, const Lane& lane, const Job& job, Window& best);
  bool add_to_place(Turn& turn, std::uint64_t id, const SharedPlaces::Place& place);
  void set_conditions(const Now& now, Job& job, const Lane& lane, const Window& window);
  std::uint64_t open_shared_place(const Now& now, const Job& job, const Window& window);
  bool may_send_early(const Job& job, const Lane& lane, const Window& window) const;
  void send_after_commit(Turn& turn);
  void load_payload(Turn& turn, const Job& job);
  void try_send(Turn& turn, ActiveJob& active);
  void send(Turn& turn, ActiveJob& active);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  WaitingJobs& waiting_;
  JobNotifier& notifier_;
  JobFinisher& finisher_;
  JobRequeuer& requeuer_;
  LateKeys& late_keys_;
  ReroutedJobs& rerouted_ = waiting_.rerouted();
  const bool early_dispatch_;
  OutcomeRoom outcome_room_;
  std::vector<std::uint64_t> single_adds_;  // Of this turn.
  bool added_in_order_ = false;             // In this turn.
  std::uint64_t synced_below_ = 0;          // The ordered jobs below this number are on disk.
  std::map<Level, std::vector<wire::JobClaim>> uncommitted_;  // The dispatches of this turn.
  std::uint64_t dispatched_ = 0;
};

}  // namespace headrace::job
