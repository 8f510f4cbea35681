#include "core/job/owner/workers/health_monitor.h"

#include <algorithm>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/rows/hosts.h"

namespace headrace::job {
namespace {

constexpr std::size_t kShownError = 300;

// Whether `wide` matches every topic of a job that `narrow` matches.
bool covers(const TopicPattern& wide, const TopicPattern& narrow) {
  const auto words_of = [](const TopicPattern& pattern) {
    return pattern.form() == TopicPattern::Form::kRoot ? Words(">") : Words(pattern.text());
  };
  Words ours = words_of(wide), theirs = words_of(narrow);
  while (ours.more() && theirs.more()) {
    const auto our_word = ours.next(), their_word = theirs.next();
    if (our_word == ">") return true;
    if (their_word == ">" || (our_word != "*" && our_word != their_word)) return false;
  }
  return !ours.more() && !theirs.more();
}

bool covers(const TopicSet& wide, const TopicSet& narrow) {
  return std::ranges::all_of(narrow.patterns(), [&](const TopicPattern& pattern) {
    return std::ranges::any_of(wide.patterns(),
                               [&](const TopicPattern& one) { return covers(one, pattern); });
  });
}

// Whether `other` is running a job, and could run all jobs of `failing`, because a slowdown holds up
// all its topics. The short gap between two of its jobs does not count.
bool works_beside(const Window& failing, const Window& other, MonoTime now) {
  return other.queue == failing.queue && other.in_service() && !other.slowdown.fails_quickly() &&
         (other.held() > 0 || other.last_outcome + Slowdown::kReviewEvery > now) &&
         failing.ready_set != nullptr && covers(other.ready_set->topics, failing.ready_set->topics);
}

void review_slowdown(Dispatcher& dispatcher, Window& window, MonoTime now) {
  Slowdown& slowdown = window.slowdown;
  const auto before = slowdown.most_jobs();
  const auto works = [&](const auto& other) { return works_beside(window, other.second, now); };
  slowdown.end_rest_if_due(now);
  if (window.held() > 0 && now - window.left >= Slowdown::kQuick) {
    slowdown.reset();  // Its job lasts, so its other slots need not wait for the outcome.
  } else if (std::ranges::none_of(dispatcher.all(), works)) {
    slowdown.lift();
  }
  if (slowdown.most_jobs() != before) dispatcher.changed(window);
}

}  // namespace

void HealthMonitor::count_outcome(Turn& turn, Window& window, const Job& job,
                                  const wire::JobDone& done,
                                  const std::optional<NodeId>& failed_at) {
  const auto kind = static_cast<JobEnd::Kind>(done.end);
  if (kind == JobEnd::Kind::kHandBack) return;
  WorkerHealth& health = window.health;
  if (kind == JobEnd::Kind::kOk) {
    if (health.paused()) announce_resume(turn, window, "one of its jobs has succeeded");
    health.on_success();
    window.slowdown.reset();
    if (!failing_.empty()) witness_success(turn, window, job, done.token.number, failed_at);
    return;
  }
  health.on_failure(done.token.number, job.topic, done.error, done.may_pause,
                    failed_at.has_value());
  if (done.may_pause) failing_.insert(window.key);
  // A job that the worker cannot run goes to another worker, so that failure does no harm.
  if (done.may_pause && !done.cannot_run) slow_worker(turn, window, job, done);
  if (done.cannot_run && health.failures_in_a_row() == 1) {
    turn.note(LogCode::warning("job.worker_cannot_run"),
              "worker " + nodes_.worker_name(window.key.node) + " cannot run job " + job.id.hex() +
                  " (" + job.topic + "): " + printable(done.error) +
                  "; such jobs go to other workers, and fail if no other worker is left");
  }
  if (!health.is_suspect() || !health.fails_while_others_succeed()) return;
  const auto is_well = [](const Window* other) {
    return other->in_service() && other->health.succeeded() > 0 &&
           other->health.failures_in_a_row() == 0;
  };
  if (std::ranges::any_of(dispatcher_.windows_for(queues_.lane(job.lane).lane_set), is_well)) {
    pause_worker(turn, window);
  }
}

// A success is evidence against a failing consumer only if each could have had the other's job.
void HealthMonitor::witness_success(Turn& turn, const Window& well, const Job& job,
                                    std::uint64_t run, const std::optional<NodeId>& failed_at) {
  for (auto at = failing_.begin(); at != failing_.end();) {
    Window* other = dispatcher_.find(*at);
    if (other == nullptr || other->ready_set == nullptr || other->health.failures_in_a_row() == 0) {
      at = failing_.erase(at);
      continue;
    }
    ++at;
    if (other->queue != well.queue || !well.in_service() ||
        !other->ready_set->topics.matches(job.topic) ||
        !well.ready_set->topics.matches(other->health.last_topic())) {
      continue;
    }
    other->health.on_success_elsewhere(run, failed_at == other->key.node);
    other->slowdown.on_success_elsewhere();
    if (other->health.is_suspect() && has_tried(job.extended->tried, *other)) {
      pause_worker(turn, *other);
    }
  }
}

void HealthMonitor::pause_worker(Turn& turn, Window& window) {
  if (window.ready_set == nullptr) return;
  const Millis pause = window.health.pause(turn.mono);
  next_resume_ = std::min(next_resume_, window.health.paused_until());
  turn.note(LogCode::warning("job.worker_paused"), why_paused(window) + "; the pause ends in " +
                                                       format_duration(pause) + "; " +
                                                       how_to_resume(window));
  recall_from(turn, window);
}

void HealthMonitor::slow_worker(Turn& turn, Window& window, const Job& job,
                                const wire::JobDone& done) {
  Slowdown& slowdown = window.slowdown;
  if (done.took >= Slowdown::kQuick) return slowdown.reset();
  slowdown.on_quick_failure();
  if (!slowdown.fails_quickly() || window.ready_set == nullptr) return;
  const auto works = [&](const Window* other) { return works_beside(window, *other, turn.mono); };
  if (std::ranges::none_of(dispatcher_.windows_for(queues_.lane(job.lane).lane_set), works)) {
    return slowdown.lift();
  }
  if (!slowdown.has_rested()) {
    turn.note(LogCode::warning("job.worker_slowed"),
              "worker " + nodes_.worker_name(window.key.node) + " is slowed down in queue " +
                  window.queue->spec.name + ", because it failed " +
                  std::to_string(window.health.failures_in_a_row()) +
                  " jobs in a row while another worker is still running a job (" +
                  printable(window.health.last_error(), kShownError) + ")");
  }
  const bool was_slowed = slowdown.active();
  slowdown.rest(turn.mono);
  next_resume_ = std::min(next_resume_, turn.mono + Slowdown::kReviewEvery);
  if (!was_slowed) recall_from(turn, window);
}

// Gets back the jobs that the consumer has not begun.
void HealthMonitor::recall_from(Turn& turn, Window& window) {
  dispatcher_.changed(window);
  Dispatcher::recall_all(turn, window);
  if (window.leaving == 0) return;
  requeuer_.requeue_unsent(turn, [&](const Window* other) { return other == &window; });
}

// The caller must then end the pause.
void HealthMonitor::announce_resume(Turn& turn, Window& window, const char* why) {
  window.repaired_at = storage_.numbers().next(Numbering::kDispatches);
  dispatcher_.changed(window);
  turn.note(LogCode::info("job.worker_resumed"), "worker " + nodes_.worker_name(window.key.node) +
                                                     " receives jobs from queue " +
                                                     window.queue->spec.name + " again: " + why);
}

void HealthMonitor::tick(Turn& turn) {
  if (turn.mono < next_resume_) return;
  next_resume_ = kNever;
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.health.paused_until() <= turn.mono) {
      announce_resume(turn, window, "its pause is over");
      window.health.end_pause();
    }
    next_resume_ = std::min(next_resume_, window.health.paused_until());
    if (!window.slowdown.active()) continue;
    review_slowdown(dispatcher_, window, turn.mono);
    next_resume_ = std::min(next_resume_, turn.mono + Slowdown::kReviewEvery);
  }
}

std::size_t HealthMonitor::resume_workers(Turn& turn, const NodeId& node) {
  std::size_t resumed = 0;
  for (Window* window : dispatcher_.of(node)) {
    if (window->health.paused()) {
      announce_resume(turn, *window, "it was resumed on request");
      ++resumed;
    }
    window->health.forgive();
    window->slowdown.reset();
    window->repaired_at = storage_.numbers().next(Numbering::kDispatches);
    dispatcher_.changed(*window);
  }
  return resumed;
}

std::string HealthMonitor::why_paused(const Window& window) const {
  return "worker " + nodes_.worker_name(window.key.node) + " is paused in queue " +
         window.queue->spec.name + ", because it failed " +
         std::to_string(window.health.failures_in_a_row()) +
         " jobs in a row while other workers succeeded (" +
         printable(window.health.last_error(), kShownError) + ")";
}

std::string HealthMonitor::how_to_resume(const Window& window) const {
  const NodeFacts& facts = nodes_.at(window.key.node).facts;
  return "to end the pause now, run `headrace host resume " +
         shell_word(host_of(facts.name, facts.tags)) + "`";
}

std::string HealthMonitor::why_all_paused(const LaneSet& lane_set) const {
  const auto windows = dispatcher_.windows_for(lane_set);
  if (std::ranges::any_of(windows, &Window::in_service)) return {};
  const auto paused = std::ranges::find_if(
      windows, [](const Window* window) { return window->open() && window->health.paused(); });
  return paused == windows.end() ? "" : why_paused(**paused) + "; " + how_to_resume(**paused);
}

}  // namespace headrace::job
