#include "core/peer/topic_watch.h"

#include <algorithm>

#include "core/job/owner/job_owner.h"
#include "core/peer/stalls.h"

namespace headrace::progress {
namespace {

using TopicCause = call::WaitingWork::Cause;

constexpr Millis kAskAboutWaitAfter{3'000};  // A shorter wait is worth no call and no read.
constexpr std::size_t kReportedTopics = 3;   // For each queue and cause.
constexpr Millis kConfirmsCause{500};        // A worker's answer can cause a second look at once.
constexpr std::uint64_t kRunsOfAFailingTopic = 3;
constexpr std::size_t kStoredTopics = 16;  // Of the failing ones, and of the hanging ones.

}  // namespace

void TopicWatch::look(MonoTime now, bool restarts) {
  workers_.forget_old_answers(now);
  auto inspector = owner_.inspector(turn_);
  inspector.inherit(hanging_);
  const auto& all = inspector.queues().lane_sets();
  if (!next_) has_due_jobs_ = false;
  auto at = all.lower_bound(std::exchange(next_, {}).value_or(job::LaneSetName{}));
  for (std::size_t seen = 0; at != all.end() && seen < job::Queues::kSlice;) {
    // A topic has a lane set for each priority, and a success counts for all of them.
    bool has_succeeded = false;
    auto end = at;
    for (; end != all.end() && end->second.queue == at->second.queue &&
           end->first.topic == at->first.topic;
         ++end)
      has_succeeded |= std::exchange(end->second.progress.has_succeeded, false);
    if (const auto lost = losses_.find(at->second.queue->number);
        has_succeeded && lost != losses_.end() && lost->second.topic == at->first.topic)
      losses_.erase(lost);
    for (; at != end; ++at, ++seen) {
      job::TopicProgress& progress = at->second.progress;
      const bool is_due = progress.has_lost_job || inspector.has_due_jobs(at->second);
      const bool may_wait = is_due || inspector.may_wait_at_workers(at->second);
      has_due_jobs_ |= may_wait;
      if (progress.failures) look_at_runs(inspector, at->second, now);
      if (may_wait && !has_succeeded && !restarts) {
        look_at(inspector, at->second, now, is_due);
      } else {
        progress.clock = {};
      }
      progress.has_lost_job = false;
    }
  }
  exceeded_limits_.merge(inspector.exceeded_limits());
  if (at == all.end()) return end_pass(inspector.queues(), now);
  next_ = at->first;
}

// This clock runs from the first unsuccessful run to the next success, wherever the jobs are.
void TopicWatch::look_at_runs(job::QueueInspector& inspector, const job::LaneSet& topic,
                              MonoTime now) {
  auto& failures = topic.progress.failures.edit();
  auto& clock = failures.unsuccessful;
  topic.progress.follow_successes(topic.successes());
  if (clock.jobs.empty()) return;
  if (const auto earlier = inherited_.find(topic.name->topic); earlier != inherited_.end()) {
    clock.runs = std::max(clock.runs, kRunsOfAFailingTopic);
    clock.age = turn_.wall - std::clamp(earlier->second, WallTime{}, turn_.wall);
  }
  if (clock.runs == 0) return;
  if (clock.looked_at == kNever) clock.looked_at = now;
  has_due_jobs_ = true;
  const Nanos passed = now - std::exchange(clock.looked_at, now);
  const bool pauses = topic.queue->spec.suspended ||
                      (topic.running > 0 && inspector.has_run_that_may_succeed(topic));
  if (!pauses) clock.age += passed;
  if (clock.runs < kRunsOfAFailingTopic) return;
  keep(topic,
       {.cause = TopicCause::kUnsuccessful,
        .age = std::chrono::floor<Micros>(clock.age),
        .count = clock.jobs.size()},
       clock.jobs.contains(failures.last_job) ? failures.last_job : *clock.jobs.rbegin());
}

void TopicWatch::look_at(job::QueueInspector& inspector, const job::LaneSet& topic, MonoTime now,
                         bool is_due) {
  auto& clock = topic.progress.clock;
  const job::FailureStreak& streak = topic.progress.failures->streak;
  clock.due_since = std::min(clock.due_since, now);
  job::QueueInspector::AskWorkers ask;
  if (now - clock.due_since >= kAskAboutWaitAfter)
    ask = [&](const auto& consumers) { return workers_.judge(now, consumers, inspector); };
  const job::TopicWait wait =
      is_due ? inspector.wait_of(topic, ask) : inspector.wait_at_workers(topic, ask);
  if (wait.cause == TopicCause::kSuspended && topic.progress.has_lost_job) {
    Discards& discards = discards_[topic.queue->number];
    discards.streak.add(now);
    discards.topic = topic.name->topic;
  }
  const auto before = std::exchange(clock.found, wait.cause);
  const Nanos passed = now - std::exchange(clock.looked_at, now);
  if (is_excused(wait.cause)) {
    // The short gaps between the runs of a long batch must not add up to a stall of another topic.
    // But one short run of a failing job does not end the wait behind that job.
    const bool pauses = wait.cause == TopicCause::kSuspended || streak.repeats() ||
                        before == TopicCause::kBehindFailures;
    if (!pauses || !is_due) clock.age = {};
    return;
  }
  if (topic.progress.has_lost_job) {
    Losses& losses = losses_.try_emplace(topic.queue->number, Losses{now}).first->second;
    losses = {losses.first, now, wait.cause, topic.name->topic};
  }
  // A short change, such as the restart of a failing worker, does not rename a stall.
  const bool is_restart =
      wait.cause == TopicCause::kNoWorker && streak.has_just_repeated(turn_.mono);
  const bool has_lasted = wait.cause == before && passed >= kConfirmsCause;
  if ((has_lasted && !is_restart) || is_excused(before)) clock.cause = wait.cause;
  if (is_excused(before)) return;
  clock.age += passed;
  // The failed runs were taken for an excuse while they lasted.
  if (wait.cause == TopicCause::kFailing || wait.cause == TopicCause::kHandedBack)
    clock.age = std::max(clock.age, std::min(streak.wasted(), now - clock.due_since));
  keep(topic,
       {.cause = clock.cause,
        .age = std::chrono::floor<Micros>(clock.age),
        .count = topic.unfinished,
        .job = wait.hung_run},
       wait.job);
}

void TopicWatch::keep(const job::LaneSet& topic, call::WaitingWork work, std::uint64_t job) {
  auto& longest = found_[{topic.queue->number, work.cause}];
  const auto same = std::ranges::find(longest, topic.name->topic,
                                      [](const Found& one) -> auto& { return one.work.topic; });
  if (same != longest.end()) {
    same->work.count += work.count;
    same->work.age = std::max(same->work.age, work.age);
  } else if (longest.size() < kReportedTopics || work.age > longest.back().work.age) {
    work.subject = topic.queue->spec.name;
    work.topic = topic.name->topic;
    longest.push_back({std::move(work), job, *topic.name});
  } else {
    return;
  }
  std::ranges::stable_sort(longest, std::greater(), [](const Found& one) { return one.work.age; });
  if (longest.size() > kReportedTopics) longest.pop_back();
}

void TopicWatch::end_pass(const job::Queues& queues, MonoTime now) {
  waits_.clear();
  earlier_jobs_ = std::exchange(jobs_, {});
  list_failing_topics();
  for (auto& [key, longest] : std::exchange(found_, {})) {
    for (Found& found : longest) {
      const auto topic = queues.lane_sets().find(found.lane_set);
      if (topic == queues.lane_sets().end()) continue;
      if (found.work.cause == TopicCause::kNoWorker) {
        owner_.statistics().explain_unconsumed(topic->second, found.work);
      } else if (found.work.age >= kAskAboutWaitAfter) {
        if (found.work.cause != TopicCause::kUnsuccessful)
          found.work.detail = owner_.statistics().why_oldest_waits(topic->second);
        found.lane_set.priority = 0;  // The job of any priority can stand for the topic.
        const bool is_first_read = !earlier_jobs_.contains({found.lane_set, found.work.cause});
        if (found.job != 0) name_job(found);
        // This cause can be old when it is first found, and must not be reported without its error.
        if (found.work.cause == TopicCause::kUnsuccessful && found.job != 0 && is_first_read)
          continue;
      }
      waits_.push_back(std::move(found.work));
    }
  }
  std::erase_if(losses_, [&](const auto& one) { return now - one.second.last > kShortestStall; });
  for (const auto& [queue, losses] : losses_) {
    waits_.push_back({.cause = losses.cause,
                      .subject = queues.all().at(queue).spec.name,
                      .age = std::chrono::floor<Micros>(losses.last - losses.first),
                      .topic = losses.topic,
                      .loses_jobs = true});
  }
  std::erase_if(discards_, [&](const auto& one) {
    return one.second.streak.has_ended(now) || !queues.all().at(one.first).spec.suspended;
  });
  for (const auto& [queue, discards] : discards_) {
    waits_.push_back({.cause = TopicCause::kDiscarded,
                      .subject = queues.all().at(queue).spec.name,
                      .age = discards.streak.age(),
                      .topic = discards.topic});
  }
  list_hanging_topics(queues);
}

// An entry keeps its first time, so that the stored list changes only when a topic comes or goes.
void TopicWatch::list_failing_topics() {
  inherited_.clear();
  const auto before = std::exchange(failing_, {});
  for (const auto& [key, longest] : found_) {
    if (key.second != TopicCause::kUnsuccessful) continue;
    for (const Found& found : longest) {
      const call::WaitingWork& work = found.work;
      if (work.age < kShortestStall || failing_.size() == kStoredTopics) continue;
      const auto known = before.find(work.topic);
      failing_.emplace(work.topic, known != before.end() ? known->second : turn_.wall - work.age);
    }
  }
}

// A new owner has seen no success, and sees none while the runs hang. So an entry stays until its
// topic has succeeded here and no run of the topic hangs.
void TopicWatch::list_hanging_topics(const job::Queues& queues) {
  const auto exceeded = std::exchange(exceeded_limits_, {});
  std::erase_if(hanging_, [&](const auto& entry) {
    const auto has_success = [&](const job::Queue& queue) {
      const auto figures = queue.figures.find(entry.first);
      return figures != queue.figures.end() && figures->second.succeeded > 0;
    };
    return !exceeded.contains(entry.first) && std::ranges::any_of(queues.all(), has_success);
  });
  const auto is_stalled_by_hang = [](const call::WaitingWork& work) {
    return work.cause == TopicCause::kHung && work.age >= kShortestStall;
  };
  if (std::ranges::none_of(waits_, is_stalled_by_hang)) return;
  for (const auto& entry : exceeded) {
    if (hanging_.size() < kStoredTopics) hanging_.insert(entry);
  }
}

// Uses the job that the previous pass has read.
void TopicWatch::name_job(Found& found) {
  const LaneSetKey key{found.lane_set, found.work.cause};
  const NamedJob& named = jobs_[key] = earlier_jobs_[key];
  found.work.job = named.id;
  found.work.error = named.error;
  if (owner_.fetcher().is_fetching(found.job)) return;
  const auto use = [this, key](Turn&, const Result<job::JobPtr>& job) {
    if (const auto at = jobs_.find(key); job && at != jobs_.end())
      at->second = {(*job)->id, (*job)->error};
  };
  owner_.fetcher().fetch(turn_, found.job, use);
}

}  // namespace headrace::progress
