// What a node says about the progress of its work. core/peer/stalls.h judges these facts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/call/fields.h"
#include "core/call/queue_metrics.h"
#include "core/call/workflow/report.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

// Work that waits in one part of a node.
struct WaitingWork {
  static constexpr std::size_t kSubjectBytes = 256, kDetailBytes = 512;

  // The numbers are part of the protocol. A reader ignores a cause that it does not know.
  enum class Cause : std::uint8_t {
    kUnfinishedWrite = 0,
    kEndedRuns = 1,  // Runs hold slots of a consumer, although they have ended for their owner.
    // The jobs of a topic in a queue.
    kNotStarting = 2,      // Nothing explains why they wait.
    kHandedBack = 3,       // Handlers return them again and again, and state no delay.
    kWorkersStuck = 4,     // Their consumers run no job that may succeed.
    kDeadlock = 5,         // The runs that fill the queue's limit wait for each other's queues.
    kScheduleAhead = 6,    // The schedule has fired times that the clock has not reached yet.
    kScheduleOverdue = 7,  // Its next time has passed.
    kUndelivered = 8,      // Durable events.
    kUnrelayed = 9,        // The rows of an outbox table.
    kStranded = 10,        // Jobs that must start at another node do not get there.
    kWrittenOff = 11,      // The other stores ignore this store.
    // These four are excuses, which no report contains.
    kBusyWorkers = 12,
    kLimited = 13,  // By a running job, a workflow, a rate or a stated delay.
    kSuspended = 14,
    kMoving = 15,  // The queue moves when its running jobs have finished.
    // Nodes report the following causes from level 5.
    kNoWorker = 16,        // No consumer may take the jobs.
    kFailing = 17,         // The runs of the topic fail.
    kBehindFailures = 18,  // Failing jobs hold the order or the limit that the jobs need.
    kScheduleSkips = 19,   // An earlier job of the schedule does not finish.
    kUnreachable = 20,     // No job gets through to a live worker.
    // Runs hold slots of a consumer after their stop or their deadline.
    kStoppedRuns = 21,
    kUnsuccessful = 22,  // The runs of a topic are unsuccessful, whether or not jobs are due.
    kHung = 23,          // The runs that the jobs wait for last far longer than any success.
    kDiscarded = 24,     // A suspended queue drops its jobs, or lets them run out of time.
  };

  Cause cause = Cause::kUnfinishedWrite;
  std::string subject{};    // The name of the queue, schedule, destination or table, or the topics.
  Micros age{};             // How long nothing has moved. For kScheduleAhead, the remaining wait.
  std::uint64_t count = 0;  // Jobs, durable events or slots.
  std::uint64_t total = 0;  // For kEndedRuns and kStoppedRuns, all slots of the consumer.
  std::string detail{};     // What else is known about the cause, as a clause.
  std::string topic{};      // For the jobs of a queue.
  JobId job{};              // The job that causes the wait, or zero.
  std::string error{};      // The last error of that job.
  bool loses_jobs = false;  // `age` is the time for which jobs have been dropped or have expired.
  bool can_kill = false;    // A stop can kill the run of `job`.
  // For kNoWorker: a QueueConsumer::reason, "silent", "lost" or "no_worker".
  std::string reason{};
  // The host for "drained", the node for "suspended", and a similar topic for "no_worker".
  std::string related{};

  void fields(auto& f) {
    f.number(cause).text(subject, kSubjectBytes).span(age).number(count).number(total);
    f.text(detail, kDetailBytes).text(topic, kSubjectBytes).id(job).text(error, kDetailBytes);
    f.flag(loses_jobs).flag(can_kill).text(reason, limits::kNameBytes).text(related, kSubjectBytes);
  }
};

// The youngest run of a topic at a consumer whose runs are all long and have no time limit.
struct LongRun {
  static constexpr std::size_t kMost = 64;  // In one report.

  std::uint32_t consumer = 0;
  std::string topic{};
  Micros age{};
  JobId job{};

  void fields(auto& f) { f.number(consumer).text(topic, limits::kTopicBytes).span(age).id(job); }
};

// An outbox table that a relay of this node serves, or stands by for.
struct RelayedTable {
  static constexpr std::uint64_t kMostDead = 10'000;  // The relay stops counting here.

  std::string name{};  // TABLE@DATABASE. Empty until the relay has reached its database.
  std::uint64_t dead = 0;
  std::string last_error{};  // Of the DEAD row with the highest number.

  void fields(auto& f) {
    f.text(name, WaitingWork::kSubjectBytes).number(dead).text(last_error, limits::kErrorBytes);
  }
};

struct ProgressReport {
  static constexpr std::size_t kMostWaits = 512;

  std::vector<WaitingWork> waits{};
  // The numbers of the consumers that run no job which may succeed.
  std::vector<std::uint32_t> idle_consumers{};
  std::optional<Micros> last_sync{};  // Its age. Empty without a store, and before the first sync.
  // These two are filled in only for ReadReport::Probe::kAdd.
  std::string refusal{};  // Why an add at this node would fail or wait.
  NodeId owner{};         // The other node that would store the job, or zero.
  // This is filled in only for ReadReport.
  WorkflowReport workflows{};
  std::vector<RelayedTable> tables{};
  DurationHistogram syncs{};             // Of the store and the replica.
  std::uint64_t recent_sync_micros = 0;  // The duration of the fastest of the last three syncs.
  std::vector<LongRun> long_runs{};      // Each consumer has all or none of them.

  void fields(auto& f) {
    f.list(waits, kMostWaits).numbers(idle_consumers, limits::kValueElements, UINT32_MAX);
    f.span(last_sync).text(refusal, limits::kErrorBytes).id(owner);
    f.one(workflows).list(tables, limits::kValueElements).one(syncs).number(recent_sync_micros);
    f.list(long_runs, LongRun::kMost);
  }
};

}  // namespace headrace::call
