#include "core/peer/progress_watch.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/engine/backlog_service.h"
#include "core/peer/topic_watch.h"
#include "core/schedule/firing.h"

namespace headrace::progress {
namespace {

using Work = call::WaitingWork;

constexpr Millis kLookAtProgress{1'000};
constexpr Millis kLookAtNextTopics{20};
constexpr std::uint64_t kSkipsOfAStall = 10;
constexpr std::size_t kSureWaitsOfACause = 16;
constexpr int kTimesTheLongestSuccess = 2;  // A run or a callback of up to this length is usual.
constexpr std::size_t kMostRememberedRuns = 4096;

std::string end_of(Part part, const std::string& subject) {
  const auto stalled = [&](const char* noun) { return noun + subject + " is no longer stalled"; };
  switch (part) {
    case Part::kStore: return stalled("the store");
    case Part::kConsumer: return stalled("the consumer of ");
    case Part::kQueue: return stalled("queue ");
    case Part::kSchedule: return stalled("schedule ");
    case Part::kDurable: return stalled("the delivery to ");
    case Part::kRelay: return stalled("the relay of table ");
    case Part::kWorker: return stalled("worker ");
    case Part::kTopic: return "queue " + subject + " no longer has a failing topic";
    case Part::kDiscards: return "the work of " + subject + " is no longer discarded";
    case Part::kHost: break;
  }
  return stalled("the transfer of jobs");
}

// Whether a schedule's job runs within a time limit or its `usual` time, and has not failed
// repeatedly.
bool excuses_skips(const JobInfo& run, const ScheduleDefinition& schedule,
                   const job::QueueTable& queues, WallTime now, Micros usual) {
  const auto own = to_spec(schedule).job;
  if (!own || run.state != JobState::kActive || run.attempt > 2) return false;
  const job::TaskOptions* found = queues.tasks().find(run.topic, run.tags);
  const auto task = found != nullptr ? *found : job::TaskOptions{};
  const job::QueueSpec& queue = queues.of(run.topic, run.queue);
  for (const Millis limit : {own->time_limit, task.time_limit, queue.time_limit,
                             own->soft_time_limit, task.soft_time_limit, queue.soft_time_limit}) {
    if (limit != Millis{}) return now - run.started.value_or(now) <= limit;
  }
  return now - run.started.value_or(now) < usual;
}

}  // namespace

ProgressWatch::ProgressWatch(NodeContext& node, CallRouter& router, const job::JobIntake& intake,
                             StoreParts* store)
    : node_(node), router_(router), intake_(intake), store_(store) {
  if (store == nullptr) return;
  BacklogService::read_troubled_topics(node.config.id, *store);
  WorkerPoll workers(router, [this] { look_at_topics_at_ = node_.turn.mono; });
  topics_ = std::make_unique<TopicWatch>(*store->owner, node.turn, std::move(workers),
                                         store->failing_topics, store->hanging_topics);
}

ProgressWatch::~ProgressWatch() = default;

void ProgressWatch::end_turn(CommitNumber synced) {
  const MonoTime now = node_.turn.mono;
  writes_.follow(time(), submitted_, synced);
  if (topics_ && now >= look_at_topics_at_) {
    topics_->look(time(), has_hung_disk());
    look_at_topics_at_ = now + (topics_->is_in_pass() ? kLookAtNextTopics : kLookAtProgress);
  }
  if (now < look_at_) return;
  look_at_ = now + kLookAtProgress;
  if (store_ != nullptr) look();
  log_stalls();
}

MonoTime ProgressWatch::next_look() const {
  if (topics_ && (topics_->is_in_pass() || !topics_->is_idle()))
    return std::min(look_at_, look_at_topics_at_);
  return clocks_.empty() && logged_.empty() ? kNever : look_at_;
}

// A write could fail on a full disk, which is reported anyway.
void ProgressWatch::probe_store(Level level) {
  if (store_ != nullptr && store_->room) writes_.probe(time(), node_.turn, level);
}

// --- A look at the parts of the store.

// All parts need the disk, so the time of a hung disk does not count against them.
bool ProgressWatch::has_hung_disk() const {
  const auto since = writes_.waiting_since();
  return since && time() - *since >= kShortestStall;
}

void ProgressWatch::look() {
  earlier_clocks_ = std::exchange(clocks_, {});
  waits_.clear();
  if (has_hung_disk()) earlier_clocks_.clear();
  job::JobOwner& owner = *store_->owner;
  if (store_->settings.freshness().written_off())
    measure({.cause = Work::Cause::kWrittenOff, .count = owner.counts().unfinished});
  for (const auto& [name, spec] : owner.queues().all()) {
    const job::Queue& queue = owner.queue(spec);
    // No part of a workflow starts until the home has accepted the root, so such a root is due.
    const bool is_due =
        queue.waiting > 0 || (queue.parents > 0 && !owner.workflows().unaccepted_roots().empty());
    if (queue.halted.empty() || !is_due || spec.suspended || is_halted_on_request(queue)) continue;
    measure({Work::Cause::kStranded, name, {}, queue.unfinished, 0, queue.halted}, queue.departed);
  }
  for (Work& worker : owner.reachability().cut_off_workers()) measure(std::move(worker));
  look_at_destinations();
  look_at_schedules();
  look_at_skips();
  earlier_clocks_.clear();
}

void ProgressWatch::measure(Work work, std::uint64_t done) {
  const std::pair key{work.cause, work.subject};
  const auto earlier = earlier_clocks_.find(key);
  const bool goes_on = earlier != earlier_clocks_.end() && earlier->second.done == done;
  const Clock& clock = clocks_[key] = goes_on ? earlier->second : Clock{done, time()};
  work.age = std::chrono::floor<Micros>(time() - clock.since);
  waits_.push_back(std::move(work));
}

// A move waits for running jobs and for leases. If a move is stuck, the queue's home reports that.
bool ProgressWatch::is_halted_on_request(const job::Queue& queue) const {
  if (queue.running > 0 || queue.halted.ends_with(kRefusedAtMaxLength)) return true;
  if (!queue.spec.cluster) return false;
  const PlacementTable& where = store_->job_transfer->where();
  const Home home = where.home(queue.spec.name);
  if (home.node == node_.config.id) return home.waits;
  return where.is_there(home.node) && where.is_there(home.next);
}

// Old events are no stall while their backlog shrinks.
void ProgressWatch::look_at_destinations() {
  const OutboxInfo outbox = store_->relay->info(node_.turn.mono);
  if (outbox.unrouted > 0) {
    measure({.cause = Work::Cause::kUndelivered,
             .subject = "unknown destinations",
             .count = outbox.unrouted,
             .detail = store_->settings.why_incomplete()});
  }
  auto callbacks = std::exchange(callbacks_, {});
  for (const DestinationInfo& to : outbox.destinations) {
    const bool waits = to.pending > 0 && !to.paused && (outbox.running || to.inbox);
    const bool is_in_callback = waits && to.inbox && to.why.empty();
    if (to.inbox) {
      Callback& callback = callbacks_[to.name] = callbacks[to.name];
      const bool has_returned = std::exchange(callback.done, to.sent) != to.sent;
      if (has_returned && callback.since != kNever)
        callback.longest = std::max(callback.longest, time() - callback.since);
      if (has_returned || !is_in_callback) callback.since = kNever;
      if (is_in_callback) callback.since = std::min(callback.since, time());
    }
    if (!waits) continue;
    measure({.cause = Work::Cause::kUndelivered,
             .subject = to.label(),
             .count = to.pending,
             .detail = is_in_callback ? "its callback or action has not returned" : to.why},
            to.sent);
    if (is_in_callback && waits_.back().age < kTimesTheLongestSuccess * callbacks_[to.name].longest)
      waits_.pop_back();
  }
}

void ProgressWatch::look_at_schedules() {
  const WallTime now = node_.turn.wall;
  for (auto& [name, reached] : store_->scheduler->find_late(now)) {
    if (reached > now) {
      waits_.push_back({Work::Cause::kScheduleAhead, std::move(name), reached - now});
    } else {
      measure({Work::Cause::kScheduleOverdue, std::move(name)},
              static_cast<std::uint64_t>(reached.time_since_epoch().count()));
    }
  }
}

// The clock runs from the first skip. The job may be at another owner, so a call reads it.
void ProgressWatch::look_at_skips() {
  constexpr std::int64_t kCallsOfALook = 32;
  auto known = std::exchange(skipped_for_, {});
  const auto period = kLookAtProgress * (1 + std::ssize(known) / kCallsOfALook);
  std::int64_t calls = 0;
  store_->scheduler->for_each_skipping([&](const auto& name, const auto& skips, const auto& of) {
    measure({Work::Cause::kScheduleSkips, name, {}, skips.times}, skips.job.low());
    Work& work = waits_.back();
    if (skips.times < kSkipsOfAStall) return waits_.pop_back();
    work.loses_jobs = of.overlap == Overlap::kCancel;
    if (work.loses_jobs) return;
    auto& [ask_at, job] = skipped_for_[name] = known[name];
    if (time() >= ask_at && ++calls <= kCallsOfALook) {
      ask_at = time() + period;
      skips.job.is_zero() ? read_key_holder(name, of) : read_job(name, skips.job);
    }
    // A full queue drops jobs too. The holder of the key is then too young to have caused that.
    const WallTime now = node_.turn.wall;
    if (!job || is_terminal(job->state) ||
        (skips.job.is_zero() && now - job->added < work.age / 2) ||
        excuses_skips(*job, of, store_->owner->queues(), now, usual_run_of(name)))
      return waits_.pop_back();
    work.job = job->id;
    work.error = job->error;
    work.detail = job->why.empty() ? "the job is " + std::string(to_string(job->state)) : job->why;
  });
  // The skips have ended, so the job has probably finished, and shows how long a success may take.
  for (const auto& [name, asked] : known) {
    if (asked.info && asked.info->state == JobState::kActive && !skipped_for_.contains(name))
      read_job(name, asked.info->id);
  }
}

Micros ProgressWatch::usual_run_of(const std::string& schedule) const {
  const auto longest = longest_runs_.find(schedule);
  return longest != longest_runs_.end() ? kTimesTheLongestSuccess * longest->second : Micros{};
}

void ProgressWatch::on_job_read(const std::string& schedule, const JobInfo& job) {
  skipped_for_[schedule].info = job;
  if (job.state != JobState::kSucceeded || !job.started || !job.finished) return;
  if (longest_runs_.size() >= kMostRememberedRuns) longest_runs_.clear();
  Micros& longest = longest_runs_[schedule];
  longest = std::max(longest, *job.finished - *job.started);
}

void ProgressWatch::read_job(const std::string& schedule, const JobId& id) {
  router_.ask_own(
      call::GetJob{id},
      [this, schedule](const Answer& job) { on_job_read(schedule, std::get<JobInfo>(job)); },
      [this, schedule](const Error&) { skipped_for_[schedule].info.reset(); });
}

// Asks the home of the queue which job holds the schedule's unique key.
void ProgressWatch::read_key_holder(const std::string& schedule,
                                    const ScheduleDefinition& definition) {
  const auto spec = to_spec(definition).job;
  if (!spec) return;
  const PlacementTable& where = store_->job_transfer->where();
  const NodeId home = where.home(store_->owner->queues().of(spec->topic, spec->queue).name).node;
  const auto forget = [this, schedule](const auto&...) { skipped_for_[schedule].info.reset(); };
  if (!where.is_there(home)) return forget();
  const auto key = spec->unique.empty() ? std::string(schedule::kTag) + schedule : spec->unique;
  const auto use = [this, schedule, forget](const Answer& answer) {
    call::FindAdds::Found found;
    if (!call::from_bytes(std::get<Bytes>(answer), found) || found.matches.empty()) return;
    const auto& holder = found.matches.front().key_holder;
    holder ? read_job(schedule, *holder) : forget();
  };
  router_.ask_own(call::FindAdds{home, {{.key = job::UniqueKeys::name_of(spec->topic, key)}}}, use,
                  forget);
}

// --- What the node reports.

call::ProgressReport ProgressWatch::report() const {
  const auto age_of = [&](MonoTime since) {
    return std::max(std::chrono::floor<Micros>(time() - since), Micros{0});
  };
  call::ProgressReport report;
  intake_.report_progress(node_.turn.mono, report);
  if (node_.config.other_progress) node_.config.other_progress(report);
  report.waits.insert(report.waits.end(), waits_.begin(), waits_.end());
  if (topics_) std::ranges::copy(topics_->waits(), std::back_inserter(report.waits));
  if (const auto since = writes_.waiting_since())
    report.waits.push_back({Work::Cause::kUnfinishedWrite, {}, age_of(*since)});
  if (const auto at = writes_.synced_at()) report.last_sync = age_of(*at);

  // `status` applies a shorter limit only to these two causes.
  std::erase_if(report.waits, [](const Work& work) {
    const bool is_plain =
        work.cause == Work::Cause::kNoWorker || work.cause == Work::Cause::kUndelivered;
    return work.age < (is_plain ? kLookAtProgress : kShortestStall);
  });
  // Each cause keeps its longest waits, however many waits the other causes have.
  std::ranges::stable_sort(report.waits, std::greater(), &Work::age);
  std::map<Work::Cause, std::size_t> counts;
  std::vector<Work> others;
  for (Work& work : std::exchange(report.waits, {}))
    (++counts[work.cause] <= kSureWaitsOfACause ? report.waits : others).push_back(std::move(work));
  std::ranges::move(others, std::back_inserter(report.waits));
  report.waits.resize(std::min(report.waits.size(), call::ProgressReport::kMostWaits));
  for (Work& work : report.waits) {
    work.subject = fit_text(work.subject, Work::kSubjectBytes);
    work.detail = fit_text(work.detail, Work::kDetailBytes);
    work.topic = fit_text(work.topic, Work::kSubjectBytes);
    work.related = fit_text(work.related, Work::kSubjectBytes);
    work.error = fit_text(work.error, Work::kDetailBytes);
  }
  return report;
}

void ProgressWatch::metrics(MetricList& out) const {
  std::map<Part, std::uint64_t> longest;
  for (const auto& [part, work] : find_stalls(report(), kShortestStall)) {
    const auto seconds = static_cast<std::uint64_t>(work.age / std::chrono::seconds{1});
    longest[part] = std::max(longest[part], seconds);
  }
  out.gauge("headrace_stalled_store_seconds", longest[Part::kStore],
            "How long the store has not finished a write.");
  out.gauge("headrace_stalled_consumer_seconds", longest[Part::kConsumer],
            "How long a handler has held its slot since its job timed out or was taken back.");
  out.gauge("headrace_stalled_queue_seconds", longest[Part::kQueue],
            "How long a topic with due jobs and workers has had no success.");
  out.gauge("headrace_stalled_schedule_seconds", longest[Part::kSchedule],
            "How long a schedule has been overdue or has skipped, or will wait for a clock that "
            "went back.");
  out.gauge("headrace_stalled_durable_seconds", longest[Part::kDurable],
            "How long a destination with waiting durable events has taken none.");
  out.gauge("headrace_stalled_relay_seconds", longest[Part::kRelay],
            "How long a database relay has neither relayed a row nor found its table empty.");
  out.gauge("headrace_stalled_host_seconds", longest[Part::kHost],
            "How long jobs have not reached their queue's home, or the node has been written off.");
  out.gauge("headrace_failing_topic_seconds", longest[Part::kTopic],
            "How long the runs of a topic have been unsuccessful.");
  out.gauge("headrace_discarded_work_seconds", longest[Part::kDiscards],
            "How long jobs have been discarded steadily.");
}

// A stall is logged once. It ends only when it no longer counts at the shortest limit.
void ProgressWatch::log_stalls() {
  const call::ProgressReport facts = report();
  const auto key_of = [](const Stall& stall) {
    return Key{stall.part, stall.part == Part::kHost ? "" : stall.work.subject};
  };
  for (const Stall& stall : find_stalls(facts, kUsualMaxWait)) {
    if (logged_.insert(key_of(stall)).second)
      node_.turn.note(LogCode::warning("progress.stalled"), describe(stall, node_.config.name));
  }
  std::set<Key> waiting;
  for (const Work& work : facts.waits) {
    if (const auto part = stalled_part(work.cause); part && work.age >= kShortestStall)
      waiting.insert(key_of({*part, work}));
  }
  std::erase_if(logged_, [&](const Key& key) {
    if (waiting.contains(key)) return false;
    node_.turn.note(LogCode::info("progress.resumed"), end_of(key.first, key.second));
    return true;
  });
}

}  // namespace headrace::progress
