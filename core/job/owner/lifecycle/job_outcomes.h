// JobOutcomes: applies the outcome of a run. The job succeeds, fails for good, or waits for a
// retry. If the worker cannot run the job, for example because a program is missing there, the job
// is rerouted to another worker as long as one is left to try.
#pragma once

#include "core/job/owner/lifecycle/job_admission.h"

namespace headrace::job {

// The error of an attempt whose jobs or events the owner has refused.
std::string outputs_error(const Error& why);

class JobOutcomes final {
 public:
  JobOutcomes(Random& random, JobStorage& storage, Queues& queues, ActiveJobs& active,
              WaitingJobs& waiting, ConsumerNodes& nodes, JobNotifier& notifier,
              JobFinisher& finisher, JobRequeuer& requeuer, JobAdmission& admission)
      : random_(random),
        storage_(storage),
        queues_(queues),
        active_(active),
        waiting_(waiting),
        nodes_(nodes),
        notifier_(notifier),
        finisher_(finisher),
        requeuer_(requeuer),
        admission_(admission) {}

  // Returns the rows of the events that a handler publishes with its success, or refuses them.
  using Publish = std::function<Result<WriteBatch>(Turn& turn, const std::vector<BytesView>& events,
                                                   std::string_view holder)>;
  void publish_by(Publish publish) { publish_ = std::move(publish); }
  // A worker's credential, for the jobs and events that its handlers add.
  struct Credential {
    std::string name{};
    std::string holder{};  // Whose share its retained events use (see Shares). Empty: no limit.
    bool is_tenant = false;
  };
  using CredentialOf = std::function<Credential(const NodeId& node)>;
  void name_credentials_by(CredentialOf credential) { credential_of_ = std::move(credential); }

  // For a job whose dispatch has ended.
  void apply(Turn& turn, const JobPtr& job, const wire::JobDone& done,
             const InquiryPtr& inquiry = {});
  // Until `time`, the workers from before the owner's restart may still be connecting.
  void expect_workers_until(MonoTime time) { workers_met_at_ = time; }

  std::uint64_t retried() const { return retried_; }
  std::uint64_t rerouted() const { return rerouted_; }

 private:
  bool succeed_after_deadline(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                              const InquiryPtr& inquiry);
  Result<void> succeed(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                       const InquiryPtr& inquiry);
  Result<WorkflowLink> link_to(Turn& turn, const Job& job);
  void await_workflow(Turn& turn, Job& job, const JobId& key);
  void retry(Turn& turn, const JobPtr& job, std::optional<Millis> after);
  bool reroute(Turn& turn, const JobPtr& job, BytesView error);
  bool has_other_worker(const Job& job, const Lane& lane);

  Random& random_;
  JobStorage& storage_;
  Queues& queues_;
  ActiveJobs& active_;
  WaitingJobs& waiting_;
  ConsumerNodes& nodes_;
  JobNotifier& notifier_;
  JobFinisher& finisher_;
  JobRequeuer& requeuer_;
  JobAdmission& admission_;
  Publish publish_;
  CredentialOf credential_of_ = [](const NodeId&) { return Credential(); };
  MonoTime workers_met_at_{};
  std::uint64_t retried_ = 0, rerouted_ = 0;
};

}  // namespace headrace::job
