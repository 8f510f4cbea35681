// JobOwner: the jobs that this node stores, from their add to their final state. Only the owner changes a job.
//
// This class composes the parts in the subfolders, restores them from the store, and runs their steps in each
// turn. It keeps no other state. A part refers only to the parts that are declared before it below, and callers
// use a part through its accessor. docs/internals/jobs.md has a table of the parts.
//
// Owned by the StoreEngine. The owner and all its parts are called by the engine's thread, and only open()
// blocks. Rows go into the turn's batch, and reads come back as inputs of later turns. No output leaves before
// the batch that it depends on (core/turn). For the invariants() functions, see core/base/invariant.h.
#pragma once

#include "core/base/metric_list.h"
#include "core/job/owner/lifecycle/fact_applier.h"
#include "core/job/owner/lifecycle/failure_hooks.h"
#include "core/job/owner/lifecycle/job_amender.h"
#include "core/job/owner/lifecycle/job_changer.h"
#include "core/job/owner/lifecycle/parent_decider.h"
#include "core/job/owner/lifecycle/place_lender.h"
#include "core/job/owner/staging/result_stager.h"
#include "core/job/owner/transfer/job_exporter.h"
#include "core/job/owner/transfer/job_importer.h"
#include "core/job/owner/transfer/known_adds.h"
#include "core/job/owner/views/job_queries.h"
#include "core/job/owner/views/queue_inspector.h"
#include "core/job/owner/workers/consumer_monitor.h"

namespace headrace::job {

struct OwnerConfig {
  NodeId self;
  Incarnation incarnation = 0;
  OwnerOptions options{};
  QueueTablePtr queues = std::make_shared<QueueTable>();
  bool reopened = false;  // by the process of its last life
};

class JobOwner final {
 public:
  JobOwner(Random& random, OwnerConfig config, Finished finished);
  JobOwner(const JobOwner&) = delete;
  JobOwner& operator=(const JobOwner&) = delete;

  // Call this once, first. Stored dispatches keep their tokens and get a new lease, within which their
  // consumers must claim them. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& snapshot);

  // --- The parts that callers use.
  JobAdmission& admission() { return admission_; }
  JobOutcomes& outcomes() { return outcomes_; }
  JobAmender& amender() { return amender_; }
  JobChanger& changer() { return changer_; }
  JobFetcher& fetcher() { return fetcher_; }
  JobNotifier& notifier() { return notifier_; }
  HealthMonitor& health() { return health_; }
  ReachabilityMonitor& reachability() { return reachability_; }
  JobExporter& exporter() { return exporter_; }
  const JobExporter& exporter() const { return exporter_; }
  JobImporter& importer() { return importer_; }
  KnownAdds& known_adds() { return known_adds_; }
  JobQueries& queries() { return queries_; }
  const JobQueries& queries() const { return queries_; }
  QueueStatistics& statistics() { return statistics_; }
  const ConsumerNodes& consumer_nodes() const { return nodes_; }
  ConsumerMonitor& consumers() { return consumers_; }
  Completions& completions() { return completions_; }
  ResultStager& result_stager() { return result_stager_; }
  WorkflowTable& workflows() { return storage_.workflows(); }
  RunReports& reports() { return reports_; }
  QueueInspector inspector(const Now& now) { return {now, queues_, dispatcher_, active_, waiting_.rerouted(), reachability_}; }

  // --- Queues and the store.
  void set_queues(Turn& turn, const QueueTablePtr& table);
  const QueueTable& queues() const { return *queues_.table(); }
  const Queue& queue(const QueueSpec& spec) { return queues_.of(spec); }
  void hold_dispatches(bool held) { queues_.hold(held); }
  // See FactTable::Conditions::unchecked_below.
  void hold_workflows(Turn& turn, bool held);
  OutcomeRoom& outcome_room() { return sender_.outcome_room(); }
  // Returns false if the consumer must repeat the completion, because the disk has no room for it.
  // May drop what the job does not need from `done`: a stopped job's result, or a long error.
  bool fit_on_disk(Turn& turn, const NodeId& from, wire::JobDone& done);
  SegmentIndex& segments() { return storage_.journal().segments(); }
  TagIndex& tag_index() { return segments().tags(); }
  std::uint64_t next_number() const { return storage_.next_number(); }
  StoreTime time(const Now& now) const { return storage_.time(now); }
  ViewContext viewpoint(const Now& now) const { return storage_.viewpoint(now); }
  // For other rows that must be written in order with the ExtraRows of adds.
  void write(Turn& turn, const WriteBatch& rows);

  // --- Members. ConsumerMonitor takes the other changes of membership.
  void on_dead(Turn& turn, const NodeId& node);
  void forget(Turn& turn, const NodeId& node);  // it is no member any more

  // Once a turn, after its inputs: dispatches, writes what is left, answers.
  void end_turn(Turn& turn);
  void tick(Turn& turn);
  // When tick() has something to do by either clock.
  MonoTime next_timer(const Now& now) const;

  struct Counts {
    std::uint64_t unfinished = 0, active = 0, waiting = 0, lanes = 0, timers = 0, bytes_at_hand = 0;
    std::uint64_t refused_completions = 0, dispatched = 0, taken_back = 0;
    std::uint64_t succeeded = 0, unsuccessful = 0, failed = 0, retried = 0;
    std::uint64_t rerouted = 0, paused_workers = 0;
  };
  Counts counts() const;
  void metrics(MetricList& out) const;

  void invariants() const;

 private:
  void restore(Turn& turn, JobReader& reader, const Standing& job);

  Random& random_;
  const OwnerConfig config_;
  Queues queues_{config_.queues};
  Dispatcher dispatcher_{queues_};
  JobStorage storage_{config_.self, config_.options.retention, queues_};
  ActiveJobs active_{queues_, dispatcher_};
  JobFetcher fetcher_{storage_, active_};
  WaitingJobs waiting_{storage_, queues_, dispatcher_, active_, config_.options};
  ConsumerNodes nodes_{storage_, queues_, dispatcher_, config_.incarnation};
  JobNotifier notifier_{storage_};
  JobFinisher finisher_;
  JobRequeuer requeuer_{storage_, queues_, active_, fetcher_, waiting_, notifier_, finisher_};
  LateKeys late_keys_{storage_, queues_, dispatcher_, fetcher_, waiting_, finisher_};
  JobSender sender_{storage_, queues_, dispatcher_, active_, waiting_, notifier_, finisher_, requeuer_, late_keys_, config_.options.early_dispatch};
  WritePacer pacer_;
  AddStager add_stager_{storage_, queues_, pacer_, config_.options};
  JobAdmission admission_{storage_, queues_, waiting_, notifier_, sender_, add_stager_};
  FailureHooks failure_hooks_{storage_, queues_, admission_};
  JobOutcomes outcomes_{random_, storage_, queues_, active_, waiting_, nodes_, notifier_, finisher_, requeuer_, admission_};
  JobChanger changer_{storage_, queues_, active_, fetcher_, waiting_, notifier_, finisher_, requeuer_, admission_, nodes_};
  FactApplier applier_{storage_, queues_, fetcher_, waiting_, finisher_, changer_};
  ParentDecider decider_{storage_, queues_, fetcher_, waiting_, finisher_};
  JobAmender amender_{storage_, queues_, dispatcher_, fetcher_, waiting_};
  PlaceLender lender_{storage_, queues_, dispatcher_, active_, fetcher_, waiting_, finisher_, sender_};
  HealthMonitor health_{storage_, queues_, dispatcher_, nodes_, requeuer_};
  RunReports reports_{storage_, queues_, dispatcher_, active_, fetcher_, waiting_, notifier_};
  Completions completions_{storage_, queues_, dispatcher_, active_, requeuer_, outcomes_, health_, reports_};
  ResultStager result_stager_{storage_.journal().staged(), pacer_, active_, completions_};
  LostRuns lost_{storage_, queues_, active_, waiting_, requeuer_, completions_, result_stager_};
  ConsumerMonitor consumers_{dispatcher_, active_, nodes_, requeuer_, sender_, reports_, lost_};
  ReachabilityMonitor reachability_{dispatcher_, active_, nodes_, lost_, config_.self};
  JobExporter exporter_{storage_, queues_, dispatcher_, active_, fetcher_, waiting_, finisher_, requeuer_};
  JobImporter importer_{storage_, queues_, waiting_, finisher_, admission_};
  KnownAdds known_adds_{storage_, waiting_.outgoing()};
  QueueStatistics statistics_{storage_, queues_, dispatcher_, active_, fetcher_, waiting_, nodes_, health_, reachability_};
  JobQueries queries_{storage_, active_, statistics_};
};

}  // namespace headrace::job
