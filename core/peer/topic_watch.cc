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

}  // namespace

void TopicWatch::look(MonoTime now, bool restarts) {
  workers_.forget_old_answers(now);
  auto inspector = owner_.inspector(turn_);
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
      has_due_jobs_ |= is_due;
      if (is_due && !has_succeeded && !restarts) {
        look_at(inspector, at->second, now);
      } else {
        progress.clock = {};
      }
      progress.has_lost_job = false;
    }
  }
  if (at == all.end()) return end_pass(inspector.queues(), now);
  next_ = at->first;
}

void TopicWatch::look_at(job::QueueInspector& inspector, const job::LaneSet& topic, MonoTime now) {
  auto& clock = topic.progress.clock;
  const job::FailureStreak& streak = topic.progress.failures->streak;
  clock.due_since = std::min(clock.due_since, now);
  job::QueueInspector::AreIdle are_idle;
  if (now - clock.due_since >= kAskAboutWaitAfter)
    are_idle = [&](const auto& consumers) { return workers_.are_all_idle(now, consumers); };
  const job::TopicWait wait = inspector.wait_of(topic, are_idle);
  const auto before = std::exchange(clock.found, wait.cause);
  const Nanos passed = now - std::exchange(clock.looked_at, now);
  if (is_excused(wait.cause)) {
    // The short gaps between the runs of a long batch must not add up to a stall of another topic.
    // But one short run of a failing job does not end the wait behind that job.
    const bool pauses = wait.cause == TopicCause::kSuspended || streak.repeats() ||
                        before == TopicCause::kBehindFailures;
    if (!pauses) clock.age = {};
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
  keep(topic, wait.job);
}

void TopicWatch::keep(const job::LaneSet& topic, std::uint64_t job) {
  const auto& clock = topic.progress.clock;
  const auto age = std::chrono::floor<Micros>(clock.age);
  auto& longest = found_[{topic.queue->number, clock.cause}];
  const auto same = std::ranges::find(longest, topic.name->topic,
                                      [](const Found& one) -> auto& { return one.work.topic; });
  if (same != longest.end()) {
    same->work.count += topic.unfinished;
    same->work.age = std::max(same->work.age, age);
  } else if (longest.size() < kReportedTopics || age > longest.back().work.age) {
    longest.push_back({{.cause = clock.cause,
                        .subject = topic.queue->spec.name,
                        .age = age,
                        .count = topic.unfinished,
                        .topic = topic.name->topic},
                       job,
                       *topic.name});
  } else {
    return;
  }
  std::ranges::stable_sort(longest, std::greater(), [](const Found& one) { return one.work.age; });
  if (longest.size() > kReportedTopics) longest.pop_back();
}

void TopicWatch::end_pass(const job::Queues& queues, MonoTime now) {
  waits_.clear();
  earlier_jobs_ = std::exchange(jobs_, {});
  for (auto& [key, longest] : std::exchange(found_, {})) {
    for (Found& found : longest) {
      const auto topic = queues.lane_sets().find(found.lane_set);
      if (found.work.age >= kAskAboutWaitAfter && topic != queues.lane_sets().end()) {
        found.work.detail = owner_.statistics().why_oldest_waits(topic->second);
        if (found.job != 0) name_job(found);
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
}

// Uses the job that the previous pass has read.
void TopicWatch::name_job(Found& found) {
  const NamedJob& named = jobs_[found.lane_set] = earlier_jobs_[found.lane_set];
  found.work.job = named.id;
  found.work.error = named.error;
  if (owner_.fetcher().is_fetching(found.job)) return;
  const auto use = [this, name = found.lane_set](Turn&, const Result<job::JobPtr>& job) {
    if (const auto at = jobs_.find(name); job && at != jobs_.end())
      at->second = {(*job)->id, (*job)->error};
  };
  owner_.fetcher().fetch(turn_, found.job, use);
}

}  // namespace headrace::progress
