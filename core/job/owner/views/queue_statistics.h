// QueueStatistics: counts the jobs of each queue, and says in one sentence why a job has not
// started. Counting needs a QueueScan, which may take several turns, and a read of each queue's
// oldest job.
#pragma once

#include <deque>

#include "core/job/owner/views/skip_reasons.h"
#include "core/job/owner/views/workflow_report.h"
#include "core/job/owner/workers/reachability_monitor.h"
#include "core/job/queues/queue_scan.h"

namespace headrace::job {

class QueueStatistics final {
 public:
  QueueStatistics(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
                  JobFetcher& fetcher, WaitingJobs& waiting, ConsumerNodes& nodes,
                  HealthMonitor& health, ReachabilityMonitor& reachability)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        nodes_(nodes),
        health_(health),
        reachability_(reachability) {}

  // Describes all queues, or `only` one in full. Calls `done` once. Fails with kNotFound.
  using Viewed = std::function<void(Result<QueueView> view)>;
  void view(Turn& turn, const std::string& only, Viewed done);
  bool is_scanning() const { return !scans_.empty(); }
  void continue_scan(Turn& turn);  // Call it once a turn while is_scanning().

  // Calls `done` once. The cost does not grow with the number of jobs or topics, because each call
  // scans one small slice, and the queues keep the results of the last complete scan.
  using Measured = std::function<void(call::QueueMetrics metrics)>;
  void measure_queues(Turn& turn, Measured done);

  std::uint64_t queued(const Queue& queue) const;
  call::WorkflowReport workflows() { return report_workflows(storage_.workflows(), queues_); }

  // These two set JobInfo::why. The second one is for the results of a search.
  void explain(JobInfo& info, const Job& job) const;
  void explain(std::vector<JobInfo>& jobs) const;
  std::string why_oldest_waits(const LaneSet& topic) const;  // Empty if no job is QUEUED.
  // Fills in the reason of a wait whose cause is kNoWorker.
  void explain_unconsumed(const LaneSet& topic, call::WaitingWork& work) const;

 private:
  using TopicSums = std::map<std::string, QueueScan::Sum, std::less<>>;
  struct Viewing;
  struct Scrape;

  void report(Turn& turn, const QueueScan& scan, Viewed done);
  void find_age(Turn& turn, const std::shared_ptr<Viewing>& viewing,
                const std::optional<QueueScan::Oldest>& oldest, std::optional<Micros>& age);
  QueueConsumer consumer_row(const Now& now, const Window& window) const;
  void list_consumers(const Now& now, const std::map<const Queue*, QueueInfo*>& infos, bool all);
  void count_rerouted(const Queue& queue, QueueScan::Sum& sum, TopicSums* topics = nullptr);
  std::uint64_t unhandled(const Now& now, const std::string& queue);
  void measure_oldest(Turn& turn, const std::shared_ptr<Scrape>& scrape, Queue& queue,
                      std::uint64_t number);
  void end_scrape_step(const Now& now, Scrape& scrape);

  std::string why_active(const JobInfo& job) const;
  std::string why_waits(const Queue& queue, const QueueScan::Oldest& first) const;
  std::string why_waits(const Lane& lane) const;
  std::string why_behind(const Lane& lane) const;
  std::string why_busy(const Lane& lane) const;
  std::string why_rerouted(const ReroutedJobs::Entry& job) const;

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  ConsumerNodes& nodes_;
  HealthMonitor& health_;
  ReachabilityMonitor& reachability_;
  ReroutedJobs& rerouted_ = waiting_.rerouted();
  SkipReasons skips_{dispatcher_, nodes_, active_};
  std::deque<std::pair<QueueScan, std::vector<Viewed>>> scans_;  // Each scan with its callers.
  QueueScan scrape_scan_{""};
};

}  // namespace headrace::job
