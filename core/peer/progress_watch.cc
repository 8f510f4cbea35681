#include "core/peer/progress_watch.h"

#include <algorithm>

#include "core/base/words.h"

namespace headrace::progress {
namespace {

using Work = call::WaitingWork;

constexpr Millis kLookAtProgress{1'000};
constexpr Millis kAskWorkersAfter{3'000};

const char* noun_of(Part part) {
  switch (part) {
    case Part::kStore: return "the store";
    case Part::kConsumer: return "the consumer of ";
    case Part::kQueue: return "queue ";
    case Part::kSchedule: return "schedule ";
    case Part::kDurable: return "the delivery to ";
    case Part::kRelay: return "the relay of table ";
    case Part::kHost: break;
  }
  return "the transfer of jobs";
}

}  // namespace

ProgressWatch::ProgressWatch(NodeContext& node, CallRouter& router, const job::JobIntake& intake,
                             StoreParts* store)
    : node_(node),
      intake_(intake),
      store_(store),
      workers_(router, [this] { look_at_ = node_.turn.mono; }) {}

void ProgressWatch::end_turn(CommitNumber synced) {
  writes_.follow(time(), submitted_, synced);
  if (node_.turn.mono < look_at_) return;
  look_at_ = node_.turn.mono + kLookAtProgress;
  if (store_ != nullptr) look();
  log_stalls();
}

// A write could fail on a full disk, which is reported anyway.
void ProgressWatch::probe_store(Level level) {
  if (store_ != nullptr && store_->room) writes_.probe(time(), node_.turn, level);
}

// --- A look at the parts of the store.

void ProgressWatch::look() {
  earlier_clocks_ = std::exchange(clocks_, {});
  waits_.clear();
  // All parts need the disk, so the time of a hung disk does not count against them.
  if (const auto since = writes_.waiting_since(); since && time() - *since >= kShortestStall)
    earlier_clocks_.clear();
  workers_.forget_old_answers(time());
  if (store_->settings.freshness().written_off()) {
    measure(Part::kHost,
            {.cause = Work::Cause::kWrittenOff, .count = store_->owner->counts().unfinished}, {});
  }
  for (auto& wait : store_->owner->inspector().waits(node_.turn)) look_at_queue(std::move(wait));
  look_at_destinations();
  look_at_schedules();
  earlier_clocks_.clear();
}

void ProgressWatch::measure(Part part, Work work, Counters counters, Micros at_most) {
  const Key key{part, work.subject};
  Clock clock{counters, time(), work.cause};
  if (const auto earlier = earlier_clocks_.find(key); earlier != earlier_clocks_.end()) {
    const Clock& last = earlier->second;
    const bool moved = counters.done != last.counters.done || counters.begun > last.counters.begun;
    // A wait that somebody has asked for does not count towards a later stall.
    const bool has_begun = stalled_part(work.cause) && !stalled_part(last.cause);
    if (!moved && !has_begun) clock = {last.counters, last.since, work.cause};
  }
  clocks_[key] = clock;
  work.age = std::min(std::chrono::floor<Micros>(time() - clock.since), at_most);
  waits_.push_back(std::move(work));
}

void ProgressWatch::look_at_queue(job::QueueWait wait) {
  const job::Queue& queue = *wait.queue;
  Work work{.cause = wait.cause,
            .subject = queue.spec.name,
            .count = queue.unfinished,
            .detail = std::move(wait.detail)};
  if (work.cause == Work::Cause::kStranded) {
    if (is_halted_on_request(queue)) work.cause = Work::Cause::kMoving;
    return measure(Part::kHost, std::move(work), {queue.departed});
  }
  const auto last = earlier_clocks_.find({Part::kQueue, work.subject});
  const bool stands_still =
      last != earlier_clocks_.end() && time() - last->second.since >= kAskWorkersAfter;
  const bool was_stuck =
      last != earlier_clocks_.end() && last->second.cause == Work::Cause::kWorkersStuck;
  if (work.cause == Work::Cause::kBusyWorkers && (stands_still || was_stuck) &&
      workers_.are_all_idle(time(), wait.consumers)) {
    work.cause = Work::Cause::kWorkersStuck;
    work.detail = "one of them is " + node_.owners.name_of(wait.consumers.front().node);
  }
  measure(Part::kQueue, std::move(work), {queue.ended_runs(), wait.running});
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
    measure(Part::kDurable,
            {.cause = Work::Cause::kUndelivered,
             .subject = "unknown destinations",
             .count = outbox.unrouted,
             .detail = store_->settings.why_incomplete()},
            {});
  }
  for (const DestinationInfo& to : outbox.destinations) {
    if (to.pending == 0 || to.paused || (!outbox.running && !to.inbox)) continue;
    const bool is_in_callback = to.inbox && to.why.empty();
    measure(Part::kDurable,
            {.cause = Work::Cause::kUndelivered,
             .subject = to.label(),
             .count = to.pending,
             .detail = is_in_callback ? "its callback or action has not returned" : to.why},
            {to.sent}, to.oldest.value_or(Micros::max()));
  }
}

void ProgressWatch::look_at_schedules() {
  const WallTime now = node_.turn.wall;
  for (auto& [name, reached] : store_->scheduler->find_late(now)) {
    if (reached > now) {
      waits_.push_back({Work::Cause::kScheduleAhead, std::move(name), reached - now});
    } else {
      measure(Part::kSchedule, {Work::Cause::kScheduleOverdue, std::move(name)},
              {static_cast<std::uint64_t>(reached.time_since_epoch().count())});
    }
  }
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
  if (const auto since = writes_.waiting_since())
    report.waits.push_back({Work::Cause::kUnfinishedWrite, {}, age_of(*since)});
  if (const auto at = writes_.synced_at()) report.last_sync = age_of(*at);

  std::erase_if(report.waits, [](const Work& work) {
    return !stalled_part(work.cause) || work.age < kShortestStall;
  });
  // Only schedules and destinations can be many, so they must not displace the other parts.
  std::ranges::stable_partition(report.waits, [](const Work& work) {
    const auto part = stalled_part(work.cause);
    return part != Part::kSchedule && part != Part::kDurable;
  });
  report.waits.resize(std::min(report.waits.size(), call::ProgressReport::kMostWaits));
  for (Work& work : report.waits) {
    work.subject = fit_text(work.subject, Work::kSubjectBytes);
    work.detail = fit_text(work.detail, Work::kDetailBytes);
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
            "How long a queue with ready jobs has made no progress.");
  out.gauge("headrace_stalled_schedule_seconds", longest[Part::kSchedule],
            "How long a schedule has been overdue, or will wait for a clock that went back.");
  out.gauge("headrace_stalled_durable_seconds", longest[Part::kDurable],
            "How long a destination with waiting durable events has taken none.");
  out.gauge("headrace_stalled_relay_seconds", longest[Part::kRelay],
            "How long a database relay has neither relayed a row nor found its table empty.");
  out.gauge("headrace_stalled_host_seconds", longest[Part::kHost],
            "How long jobs have not reached their queue's home, or the node has been written off.");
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
    if (const auto part = stalled_part(work.cause)) waiting.insert(key_of({*part, work}));
  }
  std::erase_if(logged_, [&](const Key& key) {
    if (waiting.contains(key)) return false;
    node_.turn.note(LogCode::info("progress.resumed"),
                    noun_of(key.first) + key.second + " is no longer stalled");
    return true;
  });
}

}  // namespace headrace::progress
