// PlaceLender: starts an awaited job in the place of the run that waits for it.
//
// The awaited job starts out of turn, although the queue is at its `concurrency`, `per_key`,
// `parallel` or `hwm`, or is halted because its jobs are about to leave. If the awaited job is in
// an order, the jobs ahead of it borrow the place first, one at a time. No other job gets the
// place. When the wait ends before the borrower does, the borrower counts like any other run.
//
// An awaited job that waits for its retry may need the effect of a job that nobody waits for. Until
// the retry, the lent slot therefore takes other jobs, within all limits. These jobs never have the
// topic of a waiting run, so that parents cannot pile up. A *run* is the number of an active job.
#pragma once

#include "core/job/owner/lifecycle/job_sender.h"

namespace headrace::job {

class PlaceLender final {
 public:
  PlaceLender(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
              JobFetcher& fetcher, WaitingJobs& waiting, JobFinisher& finisher, JobSender& sender)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        finisher_(finisher),
        sender_(sender) {}

  void lend_places(Turn& turn);  // Call it once a turn, before the other dispatches.

 private:
  using Lenders = std::vector<std::pair<const Share*, const Window*>>;  // Of the waiting runs.

  void update_kept_slots();
  std::set<WindowKey> lend_to_borrowers(Turn& turn);
  void lend(Turn& turn, std::uint64_t run, const JobPtr& job);
  void wait_for_place(std::uint64_t run, const JobPtr& job, const Lenders& lenders);
  void start(Turn& turn, std::uint64_t run, const JobPtr& job, const Lenders& lenders,
             Window& window);
  Window* choose_window(const Lane& lane, const Lenders& lenders, const Job& job);

  using Found = void (PlaceLender::*)(Turn& turn, std::uint64_t run, const JobPtr& job);
  // Notes the job as the run's borrower, or as its runner if the job is active. `job` may be null.
  void set_borrower(Turn& turn, std::uint64_t run, const JobPtr& job);
  void search(Turn& turn, std::uint64_t run);
  JobFetcher::Fetched while_waiting(std::uint64_t run, Found use);
  void found_awaited(Turn& turn, std::uint64_t run, const JobPtr& job);

  void fill_idle_slots(Turn& turn, const std::set<WindowKey>& windows);
  bool start_other_job(Turn& turn, Window& window, const std::set<std::string_view>& parents);
  void read_into_cache(Turn& turn, std::uint64_t number);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  JobSender& sender_;
  Waits& waits_ = active_.waits();
};

}  // namespace headrace::job
