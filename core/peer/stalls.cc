#include "core/peer/stalls.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/words.h"

namespace headrace::progress {
namespace {

using Cause = call::WaitingWork::Cause;

std::string first_sentence(const call::WaitingWork& work, const std::string& node) {
  const std::string age = format_age(work.age);
  std::string queue = (work.topic.empty() ? "Queue " : "Topic " + work.topic + " of queue ") +
                      work.subject + " has made no progress at " + node + " for " + age +
                      (work.loses_jobs ? ", and its jobs are dropped or run out of time"
                                       : ", with " + count_of(work.count, "unfinished job"));
  switch (work.cause) {
    case Cause::kUnfinishedWrite:
      return "The store of " + node + " has not finished a write for " + age;
    case Cause::kEndedRuns:
      return "Handlers of jobs that have timed out or were taken back hold " +
             std::to_string(work.count) + " of " + count_of(work.total, "slot") + " for " +
             work.subject + " at " + node + ", for up to " + age;
    case Cause::kStoppedRuns:
      return "Handlers of jobs that were stopped or have reached their deadline hold " +
             std::to_string(work.count) + " of " + count_of(work.total, "slot") + " for " +
             work.subject + " at " + node + ", for up to " + age;
    case Cause::kNotStarting: return queue;
    case Cause::kHandedBack: return queue + ". Its handlers hand jobs back again and again";
    case Cause::kWorkersStuck:
      return queue + ". Its workers are stuck, or finish no job with success";
    case Cause::kFailing: return queue + ". Its jobs keep failing";
    case Cause::kBehindFailures: return queue + ". A failing job holds up the others";
    case Cause::kHung:
      return queue + ". The runs ahead of them last over a hundred times as long as any success";
    case Cause::kUnsuccessful:
      return "Topic " + work.topic + " of queue " + work.subject + " has had no success at " +
             node + " for " + age + ", and " + count_of(work.count, "unfinished job") +
             (work.count == 1 ? " has" : " have") + " had unsuccessful runs";
    case Cause::kDiscarded:
      return "Queue " + work.subject + " is suspended. For " + age + ", its jobs at " + node +
             " have been dropped or have run out of time, such as those of topic " + work.topic;
    case Cause::kUnreachable:
      return "Worker " + work.subject + " has got no job from " + node + " for " + age;
    case Cause::kScheduleSkips:
      return "Schedule " + work.subject +
             (work.loses_jobs ? " has stopped a job " : " has skipped ") +
             count_of(work.count, "time") + " in a row at " + node + ", for " + age +
             ", because an earlier job has not finished";
    case Cause::kDeadlock:
      return queue + ". Its running jobs fill its concurrency, and wait for jobs that cannot start";
    case Cause::kScheduleAhead:
      return "Schedule " + work.subject + " skips its times for another " + age +
             ", because a clock was ahead earlier or the clock of " + node + " is behind";
    case Cause::kScheduleOverdue:
      return "Schedule " + work.subject + " has been due at " + node + " for " + age +
             ", but has not fired";
    case Cause::kUndelivered:
      return node + " holds " + count_of(work.count, "durable event") + " for " + work.subject +
             ", and has delivered none for " + age;
    case Cause::kUnrelayed:
      return "The relay of table " + work.subject + " at " + node + " has made no progress for " +
             age;
    case Cause::kStranded:
      return node + " holds " + count_of(work.count, "job") + " of queue " + work.subject +
             ", and has neither started nor passed on any for " + age;
    case Cause::kWrittenOff:
      return node + " was forgotten, but runs again with " +
             count_of(work.count, "unfinished job") +
             ". Its jobs do not reach their cluster queues, and its durable events wait";
    default: return "Work waits at " + node;
  }
}

}  // namespace

std::optional<Part> stalled_part(Cause cause) {
  switch (cause) {
    case Cause::kUnfinishedWrite: return Part::kStore;
    case Cause::kStoppedRuns:
    case Cause::kEndedRuns: return Part::kConsumer;
    case Cause::kNotStarting:
    case Cause::kHandedBack:
    case Cause::kWorkersStuck:
    case Cause::kFailing:
    case Cause::kBehindFailures:
    case Cause::kHung:
    case Cause::kDeadlock: return Part::kQueue;
    case Cause::kUnsuccessful: return Part::kTopic;
    case Cause::kDiscarded: return Part::kDiscards;
    case Cause::kUnreachable: return Part::kWorker;
    case Cause::kScheduleSkips:
    case Cause::kScheduleAhead:
    case Cause::kScheduleOverdue: return Part::kSchedule;
    case Cause::kUndelivered: return Part::kDurable;
    case Cause::kUnrelayed: return Part::kRelay;
    case Cause::kStranded:
    case Cause::kWrittenOff: return Part::kHost;
    default: return std::nullopt;
  }
}

std::vector<Stall> find_stalls(const call::ProgressReport& report, Millis max_wait) {
  std::vector<Stall> stalls;
  bool written_off = false;
  for (const call::WaitingWork& work : report.waits) {
    const auto part = stalled_part(work.cause);
    const bool is_urgent = part == Part::kStore || work.cause == Cause::kWrittenOff;
    const Millis limit = is_urgent ? kShortestStall : std::max(max_wait, kShortestStall);
    if (!part || std::chrono::floor<Millis>(work.age) < limit) continue;
    written_off |= work.cause == Cause::kWrittenOff;
    stalls.push_back({*part, work});
  }
  const auto all = stalls;
  std::erase_if(stalls, [&](const Stall& stall) {
    const call::WaitingWork& work = stall.work;
    const auto covers_it = [&](const Stall& other) {
      return other.part == Part::kQueue && other.work.subject == work.subject &&
             (other.work.topic == work.topic ||
              (other.work.job == work.job && !work.job.is_zero()));
    };
    if (stall.part == Part::kTopic) return std::ranges::any_of(all, covers_it);
    return written_off && (work.cause == Cause::kStranded || work.cause == Cause::kUndelivered);
  });
  return stalls;
}

std::string describe(const Stall& stall, const std::string& node) {
  const call::WaitingWork& work = stall.work;
  std::string text = first_sentence(work, node);
  if (!work.detail.empty())
    text += (work.topic.empty() ? ": " : ". The oldest job waits because ") + work.detail;
  if (work.job.is_zero()) return text + '.';
  if (work.cause == Cause::kHandedBack)
    return text + ". Job " + work.job.hex() + " was handed back last.";
  if (work.error.empty()) return text + ". See job " + work.job.hex() + '.';
  return text + ". The last error of job " + work.job.hex() + " was: " + work.error;
}

}  // namespace headrace::progress
