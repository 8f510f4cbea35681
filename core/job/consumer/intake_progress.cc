// What the consumers of a node report about their progress.
#include <algorithm>

#include "core/call/progress_report.h"
#include "core/job/consumer/job_intake.h"

namespace headrace::job {

namespace {

constexpr Millis kIdleAfter{3'000};  // A shorter pause may be only the gap between two jobs.

}  // namespace

// Only an owner knows how long the successes of a topic take, so the owner judges these runs.
void JobIntake::report_long_runs(MonoTime now, call::ProgressReport& report) const {
  std::map<ConsumerNumber, std::map<std::string_view, const Running*>> youngest;
  std::set<ConsumerNumber> excused;
  for (const auto& [run, running] : running_) {
    if (running.refused || running.late || now - consumers_.at(running.consumer).moved < kIdleAfter)
      continue;
    const Terms& terms = *running.job->terms;
    if (running.waits || terms.time_limit + terms.soft_time_limit != Millis{})
      excused.insert(running.consumer);
    const Running*& known = youngest[running.consumer][running.job->topic];
    if (known == nullptr ||
        std::pair(running.since, running.job->id) > std::pair(known->since, known->job->id))
      known = &running;
  }
  for (const auto& [number, runs] : youngest) {
    if (excused.contains(number) || report.long_runs.size() + runs.size() > call::LongRun::kMost)
      continue;
    for (const auto& [topic, run] : runs) {
      report.long_runs.push_back(
          {number, std::string(topic), std::chrono::floor<Micros>(now - run->since), run->job->id});
    }
  }
}

void JobIntake::report_progress(MonoTime now, call::ProgressReport& report) const {
  report_long_runs(now, report);
  struct Ended {
    unsigned count = 0;
    const Running* oldest = nullptr;
  };
  const auto ended_at = [](const Running& run) {
    return run.refused ? run.refused_at : run.since + run.job->terms->time_limit;
  };
  std::map<ConsumerNumber, Ended> ended, stopped;
  bool works = false;
  for (const auto& [run, running] : running_) {
    works |= !running.refused && !running.late && !failures_.predicts_failure(now - running.since);
    if (running.ignores_stop()) {
      Ended& of_consumer = stopped[running.consumer];
      if (of_consumer.count++ == 0 ||
          std::pair(running.stopped_at, running.job->id) <
              std::pair(of_consumer.oldest->stopped_at, of_consumer.oldest->job->id))
        of_consumer.oldest = &running;
    }
    const bool has_ended =
        running.refused || (running.late && consumers_.at(running.consumer).config.is_remote);
    if (!has_ended || running.waits) continue;  // A run that waits has lent its slot.
    Ended& of_consumer = ended[running.consumer];
    if (of_consumer.count++ == 0 || ended_at(running) < ended_at(*of_consumer.oldest))
      of_consumer.oldest = &running;
  }
  // The consumers may share their slots, so each of them counts as busy while one of them works.
  for (const auto& [number, consumer] : consumers_)
    works |= !failures_.has_just_repeated(now) && now - consumer.moved < kIdleAfter;
  for (const auto& [number, consumer] : consumers_) {
    const auto [count, oldest] = ended[number];
    const unsigned slots = consumer.config.parallel;
    if (!works || count >= slots) report.idle_consumers.push_back(number);
    if (oldest == nullptr) continue;
    report.waits.push_back({.cause = call::WaitingWork::Cause::kEndedRuns,
                            .subject = consumer.config.topics.text(),
                            .age = std::chrono::floor<Micros>(now - ended_at(*oldest)),
                            .count = std::min(count, slots),
                            .total = slots,
                            .detail = "the first one was job " + oldest->job->id.hex()});
  }
  for (const auto& [number, runs] : stopped) {
    const ConsumerConfig& config = consumers_.at(number).config;
    report.waits.push_back({.cause = call::WaitingWork::Cause::kStoppedRuns,
                            .subject = config.topics.text(),
                            .age = std::chrono::floor<Micros>(now - runs.oldest->stopped_at),
                            .count = std::min(runs.count, config.parallel),
                            .total = config.parallel,
                            .job = runs.oldest->job->id,
                            .can_kill = can_kill(config)});
  }
}

}  // namespace headrace::job
