// Decides which of the jobs that a node holds begin, and which go back for other workers to run.
#include <algorithm>

#include "core/base/check.h"
#include "core/job/consumer/job_intake.h"

namespace headrace::job {
namespace {

// A slot gets as many jobs in advance as it will run in this time, so that tiny jobs do not cost a
// turn each. Those jobs count as started, until not_started() says otherwise.
constexpr Millis kAhead{1};
constexpr Millis kStuck{20};  // If no run ends for this long, the consumer is stuck on a long job.
constexpr Millis kWorthRecalling{5};  // A job that begins sooner would begin later elsewhere.
constexpr std::chrono::minutes kAloneFor{10};

}  // namespace

bool JobIntake::Consumer::stuck(MonoTime now) const {
  return running >= config.parallel && now - moved >= kStuck;
}

// Bounded by kAloneFor, since a command or a handler's thread can wait for a job unnoticed.
bool JobIntake::Running::bars_lone_runs(MonoTime now) const {
  return (!waits || now < alone_until) && !overdue && now - since < kAloneFor;
}

// A job on probation runs alone until its owner knows the outcome. Otherwise a crash of the next
// job would count against it. While it waits for another job, that job must be able to run.
bool JobIntake::runs_alone(MonoTime now) {
  std::erase_if(lone_, [&](const Lone& lone) {
    const auto at = running_.find(lone.run);
    if (at != running_.end() && !at->second.refused) return false;
    return !owners_.is_pending(lone.token) || lone.until <= now;
  });
  return std::any_of(lone_.begin(), lone_.end(), [&](const Lone& lone) {
    const auto at = running_.find(lone.run);
    return at == running_.end() || at->second.bars_lone_runs(now);
  });
}

// Moves the first waiting job whose queue is below the node's limit to the front. Returns false if
// no job may begin. Each owner keeps to the limit too, but does not know the other owners' jobs.
bool JobIntake::choose_next(Consumer& consumer) const {
  auto& waiting = consumer.waiting;
  if (queue_limits_.empty()) return !waiting.empty();
  const auto queue_of = [](const HeldJob& job) {
    const std::string_view window = job.from.queue;  // "QUEUE" or "QUEUE@STORE".
    return window.substr(0, window.find('@'));
  };
  const auto next = std::ranges::find_if(waiting, [&](const auto& job) {
    const auto most = queue_limits_.of(queue_of(*job));
    const auto competes = [&](const Running& run) {
      return !run.waits && queue_of(*run.job) == queue_of(*job);
    };
    return running_.size() < most || runs_that(competes).size() < most;
  });
  if (next == waiting.end()) return false;
  std::rotate(waiting.begin(), next, next + 1);
  return true;
}

void JobIntake::start_waiting(Turn& turn) {
  if (overrun_ || runs_alone(turn.mono)) return;
  unsigned busy = 0;
  std::vector<Consumer*> ready;
  for (auto& [number, consumer] : consumers_) {
    busy += consumer.running;
    if (choose_next(consumer)) ready.push_back(&consumer);
  }
  // With shared slots, the consumer with the fewest runs goes first, then the longest waiting.
  const auto sooner = [](const Consumer* a, const Consumer* b) {
    return std::pair(a->running, a->last_run) < std::pair(b->running, b->last_run);
  };
  const auto wants_quiet = [](const Consumer* one) {
    return one->waiting.front()->terms->alone && one->running < one->config.parallel;
  };
  while (!ready.empty() && (parallel_ == 0 || busy < parallel_)) {
    if (const auto lone = std::find_if(ready.begin(), ready.end(), wants_quiet);
        lone != ready.end()) {
      if (busy > 0 &&
          !runs_that([&](const Running& run) { return run.bars_lone_runs(turn.mono); }).empty())
        return;
      if (start_first(turn, **lone)) return;
      if (!choose_next(**lone)) ready.erase(lone);
      continue;
    }
    const auto next = std::min_element(ready.begin(), ready.end(), sooner);
    const auto started = start_some(turn, **next);
    busy += started;
    if (started == 0) ready.erase(next);
    std::erase_if(ready, [this](Consumer* one) { return !choose_next(*one); });
  }
}

unsigned JobIntake::start_some(Turn& turn, Consumer& consumer) {
  const auto slots = consumer.config.parallel;
  const auto places =
      slots +
      (parallel_ != 0 || consumer.stuck(turn.mono) ? 0 : consumer.automatic.starts_within(kAhead));
  unsigned started = 0;
  while (choose_next(consumer) && (parallel_ == 0 || started == 0)) {
    const HeldJob& job = *consumer.waiting.front();
    if (job.terms->alone ||
        consumer.running >= (job.must_ask(turn.mono + suspended_) ? slots : places))
      break;
    started += start_first(turn, consumer) ? 1U : 0U;
  }
  return started;
}

// Returns false if the job has expired while it waited here.
bool JobIntake::start_first(Turn& turn, Consumer& consumer) {
  auto job = std::move(consumer.waiting.front());
  consumer.waiting.pop_front();
  const Terms& terms = *job->terms;
  if (job->expired(turn.mono)) {
    consumer.window.hand_back(job->from, job->item);
    hand_back(turn, {job});
    return false;
  }
  const bool has_slot = consumer.running++ < consumer.config.parallel;
  if (has_slot) consumer.moved = turn.mono;
  consumer.window.on_started(job->from, job->item);
  consumer.prefetch.on_start(*job);
  const RunId run = consumer.last_run = ++last_run_;
  Running& running = running_.emplace(run, Running{consumer.number, job, turn.mono}).first->second;
  running.is_unconfirmed = consumer.config.is_remote;
  if (terms.alone) lone_.push_back({run, job->token});
  if (const auto place = job->shared_place()) ++places_[*place];
  running.asked = job->must_ask(turn.mono + suspended_);
  running.answered = terms.fenced && !running.asked ? job->granted_at() - suspended_ : turn.mono;
  if (running.asked) {
    watch(turn, run).asking = true;
  } else {
    begin(turn, run, running, has_slot);
  }
  return true;
}

void JobIntake::leave_place(const HeldJob& job) {
  if (const auto place = job.shared_place(); place && --places_.at(*place) == 0)
    places_.erase(*place);
}

void JobIntake::not_started(Turn& turn, const std::vector<RunId>& runs) {
  std::vector<std::shared_ptr<HeldJob>> back;
  for (auto left = runs.size(); left-- > 0;) {
    auto entry = running_.extract(runs[left]);
    HEADRACE_CHECK(!entry.empty());
    watched_.erase(entry.key());
    Running& running = entry.mapped();
    Consumer& consumer = consumers_.at(running.consumer);
    --consumer.running;
    const HeldJob& job = *running.job;
    leave_place(job);
    if (job.terms->alone) notify(Notice::kAloneEnded, job);
    // A job that waits behind a slow job in its place may find a free place at its owner.
    const bool may_wait = !consumer.stopped && !running.stopping && !running.recalled &&
                          !running.asked && !job.shared_place();
    if (may_wait && consumer.window.on_unstarted(job.from, job.item)) {
      consumer.waiting.push_front(std::move(running.job));
      continue;
    }
    consumer.window.hand_back(job.from, job.item);
    if (!running.refused) back.push_back(std::move(running.job));
  }
  std::reverse(back.begin(), back.end());
  hand_back(turn, back);
}

// Returns to their owners the first `most` waiting jobs for which `meant` is true.
void JobIntake::return_waiting(Turn& turn, Consumer& consumer, const Meant& meant,
                               std::size_t most) {
  std::vector<std::shared_ptr<HeldJob>> back;
  std::erase_if(consumer.waiting, [&](const auto& job) {
    if (back.size() == most || !meant(*job)) return false;
    consumer.window.hand_back(job->from, job->item);
    back.push_back(job);
    return true;
  });
  hand_back(turn, back);
}

void JobIntake::on_recall(Turn& turn, const NodeId& from, const Recall& recall) {
  const auto at = consumers_.find(static_cast<ConsumerNumber>(recall.number));
  const auto topics = TopicPattern::parse(recall.topics.empty() ? "*" : recall.topics);
  if (at == consumers_.end() || !topics) return;
  Consumer& consumer = at->second;
  const SenderKey sender{from, recall.queue};
  if (recall.urgent > 0) {
    const auto priority = static_cast<std::uint8_t>(std::min<std::uint64_t>(recall.urgent, 9));
    return consumer.prefetch.on_urgent(sender, priority, recall.lacks_credit);
  }
  const Meant meant = [&](const HeldJob& job) {
    return job.from == sender &&
           (recall.topics.empty() ? job.token.number <= recall.most : topics->matches(job.topic));
  };
  if (recall.topics.empty()) {
    for (auto& [run, running] : running_)
      running.recalled |= running.consumer == consumer.number && meant(*running.job);
    consumer.withdraws = true;
    return return_waiting(turn, consumer, meant);
  }
  consumer.withdraws |= consumer.stuck(turn.mono);
  // Return so many jobs that both consumers finish at the same time.
  const auto run = std::max(consumer.automatic.mean_run(), turn.mono - consumer.moved);
  const auto ours = static_cast<double>(run.count()) / consumer.config.parallel;
  const auto work = ours * static_cast<double>(consumer.waiting.size());
  if (work < static_cast<double>(Nanos{kWorthRecalling}.count())) return;
  const auto theirs = recall.pace == 0 ? ours : static_cast<double>(recall.pace);
  return_waiting(
      turn, consumer, meant,
      std::min(recall.most, static_cast<std::uint64_t>((work + ours) / (ours + theirs))));
}

}  // namespace headrace::job
