// The parts of JobOwner without the owner, on a store in memory. Each fixture adds one layer, so a
// test has only the part that it checks and the parts below.
#pragma once

#include "tests/unit/job/owner_world.h"

namespace headrace::job {

struct TableParts {
  explicit TableParts(const ParamSet& default_queue = {});

  // Stores a job that waits in its lane.
  JobPtr store_job(Level level = Level::kDisk);
  // Opens the window of a worker named "w<node>", with `credit`.
  Window& connect(std::uint64_t node, unsigned credit = 0);
  // Takes a waiting job out of its lane, and makes it active in the stage kLeaving.
  ActiveJob& start(const JobPtr& job, Window& window);
  // Writes the turn's rows, and answers reads until none is left.
  void commit();
  void pass(Millis duration) { turn.at({turn.mono + duration, turn.wall + duration}); }
  Queue& queue() { return queues.all().front(); }
  std::size_t sent(wire::Kind kind);  // Counts the messages so far.

  Turn turn{{MonoTime{std::chrono::hours{1}}, WallTime{std::chrono::hours{24 * 365 * 50}}}};
  TurnLog log;
  MemoryStore store;
  Queues queues;
  Dispatcher dispatcher{queues};
  JobStorage storage{node_id(1), {}, queues};
  ActiveJobs active{queues, dispatcher};
  JobFetcher fetcher{storage, active};
  WaitingJobs waiting{storage, queues, dispatcher, active, {}};
  ConsumerNodes nodes{storage, queues, dispatcher, OwnerWorld::kOwnerLife};
  JobNotifier notifier{storage};
};

struct LifecycleParts : TableParts {
  using TableParts::TableParts;

  // Adds a job, and returns its number.
  std::uint64_t add(NewJob job = spec());
  void assign();
  // Adds a job and sends it. The window must be the only one with credit.
  JobPtr run(NewJob job = spec());

  Random random{17};
  std::vector<JobState> finished;
  JobFinisher finisher{
      storage,    queues,
      dispatcher, fetcher,
      waiting,    nodes,
      notifier,   [this](Turn&, const Job& job) { finished.push_back(job.state); }};
  JobRequeuer requeuer{storage, queues, active, fetcher, waiting, notifier, finisher};
  LateKeys late_keys{storage, queues, dispatcher, fetcher, waiting, finisher};
  JobSender sender{storage,  queues,   dispatcher, active,    waiting,
                   notifier, finisher, requeuer,   late_keys, true};
  WritePacer pacer;
  AddStager stager{storage, queues, pacer, {}};
  JobAdmission admission{storage, queues, waiting, notifier, sender, stager};
  JobOutcomes outcomes{random, storage,  queues,   active,   waiting,
                       nodes,  notifier, finisher, requeuer, admission};
};

struct WorkerParts : LifecycleParts {
  using LifecycleParts::LifecycleParts;

  HealthMonitor health{storage, queues, dispatcher, nodes, requeuer};
  RunReports reports{storage, queues, dispatcher, active, fetcher, waiting, notifier};
  Completions completions{storage, queues, dispatcher, active, requeuer, outcomes, health, reports};
  ResultStager results{storage.journal().staged(), pacer, active, completions};
  LostRuns lost{storage, queues, active, waiting, requeuer, completions, results};
  ReachabilityMonitor reachability{dispatcher, active, nodes, lost, node_id(1)};
};

// The completion of the job's current dispatch.
wire::JobDone done_of(const Job& job, JobEnd::Kind kind = JobEnd::Kind::kOk);

}  // namespace headrace::job
