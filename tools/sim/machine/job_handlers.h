// JobHandlers: the threads that run the jobs of a simulated process, in virtual time.
//
// A job's plan in the Ledger decides how long a run takes and how it ends. Each start and each end
// is reported to the Ledger.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/job/consumer/handed_runs.h"
#include "tools/sim/machine/process_context.h"

namespace headrace::sim {

class JobHandlers final {
 public:
  JobHandlers(const Surroundings& world, ProcessContext context)
      : world_(world), context_(std::move(context)) {}

  void add_consumer(job::ConsumerNumber number, unsigned slots) {
    consumers_[number].slots = slots;
  }
  void act(StartJob& action);
  void act(const StopJob& action);
  // Removes and returns the consumer's runs that have not started.
  std::vector<job::RunId> withdraw(job::ConsumerNumber consumer);
  // Ends the runs that would have ended while the process was paused.
  void end_due_runs();
  // Ends the runs whose handlers would never return.
  void end_hanging_runs();

  bool idle() const { return runs_.empty(); }

 private:
  struct Run {
    job::ConsumerNumber consumer = 0;
    std::shared_ptr<const job::HeldJob> job;
    MonoTime began{};
    bool stopping = false;
    bool hangs = false;
    bool due = false;  // The run would have ended while the process was paused.
  };
  struct Consumer {
    unsigned slots = 0, running = 0;
    job::HandedRuns<std::shared_ptr<StartJob>> handed;  // These jobs wait for a slot.
  };

  void fill_slots(job::ConsumerNumber number);
  void begin_run(const StartJob& action);
  void end_run(job::RunId number);
  bool cannot_run(const JobPlan& job) const { return context_.plan.broken || job.runs_nowhere; }
  JobEnd end_of(const job::HeldJob& job, bool stopped) const;

  Surroundings world_;
  ProcessContext context_;
  std::map<job::RunId, Run> runs_;
  std::map<job::ConsumerNumber, Consumer> consumers_;
};

}  // namespace headrace::sim
