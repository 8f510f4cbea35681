// Completions: checks each JobDone message against its token, and acknowledges it after the commit.
//
// Only the token of the current dispatch is accepted. The job's record keeps the last accepted
// token, so a repeated message gets the same answer as the first one.
#pragma once

#include "core/job/owner/lifecycle/job_outcomes.h"
#include "core/job/owner/workers/health_monitor.h"
#include "core/job/owner/workers/run_reports.h"

namespace headrace::job {

class Completions final {
 public:
  Completions(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
              JobRequeuer& requeuer, JobOutcomes& outcomes, HealthMonitor& health,
              RunReports& reports)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        requeuer_(requeuer),
        outcomes_(outcomes),
        health_(health),
        reports_(reports) {}

  // `inquiry` tells what other owners know about the jobs that the handler has added.
  void on_done(Turn& turn, const NodeId& from, const wire::JobDone& done,
               const InquiryPtr& inquiry = {});
  // Fails the attempt of a run whose process was killed because the run exceeded its time limit.
  void fail_killed(Turn& turn, const JobPtr& job, Millis exceeded_limit);
  // Sends the acknowledgements of this turn, joined by consumer.
  void end_turn(Turn& turn);

  std::uint64_t refused() const { return refused_; }

 private:
  struct AckKey {
    NodeId to;
    std::uint64_t life;
    After after{};
    auto operator<=>(const AckKey&) const = default;
  };

  void measure(const Now& now, const ActiveJob& active, const wire::JobDone& done);
  void accept(Turn& turn, const JobPtr& job, const wire::JobDone& done,
              const InquiryPtr& inquiry = {});
  void on_stale(const NodeId& from, const wire::JobDone& done);
  void acknowledge(const NodeId& to, const wire::Token& token, bool accepted,
                   const After& after = {});

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  JobRequeuer& requeuer_;
  JobOutcomes& outcomes_;
  HealthMonitor& health_;
  RunReports& reports_;
  std::map<AckKey, wire::JobDoneAck> acks_;
  std::uint64_t refused_ = 0;
};

}  // namespace headrace::job
