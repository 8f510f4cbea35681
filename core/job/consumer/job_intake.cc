#include "core/job/consumer/job_intake.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "core/base/check.h"
#include "core/flow/period.h"
#include "core/job/limited.h"
#include "core/job/terms_codec.h"
#include "core/wire/kinds.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

// Periods for which a stopped consumer that holds nothing still tells owners so. They may have forgotten it, and never
// answer; what arrives later is handed back.
constexpr unsigned kFarewell = 50;

}  // namespace

ConsumerNumber JobIntake::add_consumer(ConsumerConfig config) {
  const auto number = ++last_number_;
  const AutoMarks automatic(config.parallel);
  const Marks marks = config.marks.value_or(automatic.marks());
  consumers_.emplace(number, Consumer{number, std::move(config), WindowReceiver(self_, marks), automatic, {}, 0, 0, false});
  return number;
}

void JobIntake::stop_consumer(Turn& turn, ConsumerNumber number) {
  const auto at = consumers_.find(number);
  if (at == consumers_.end() || at->second.stopped) return;
  Consumer& consumer = at->second;
  consumer.stopped = true;
  consumer.window.stop();
  return_waiting(turn, consumer, [](const HeldJob&) { return true; });
  std::vector<RunId> asking;
  for (const auto& [run, watched] : watched_) {
    if (watched.asking && running_.at(run).consumer == number) asking.push_back(run);
  }
  not_started(turn, asking);
}

void JobIntake::stop_all(Turn& turn) {
  for (auto& [number, consumer] : consumers_) stop_consumer(turn, number);
}

// In the order of their start: a hash map's order is no order to act in.
std::vector<RunId> JobIntake::runs_that(const std::function<bool(const Running&)>& fits) const {
  std::vector<RunId> runs;
  for (const auto& [run, running] : running_) {
    if (fits(running)) runs.push_back(run);
  }
  std::sort(runs.begin(), runs.end());
  return runs;
}

void JobIntake::give_up_runs(Turn& turn) {
  std::vector<std::shared_ptr<HeldJob>> back;
  for (const auto run : runs_that([](const Running& running) { return !running.refused; })) {
    const Running& running = running_.at(run);
    // Else the next would begin beside it: its owner waits out the lease.
    if (!running.job->terms->fenced || !running.job->terms->in_order) {
      consumers_.at(running.consumer).window.hand_back(running.job->from, running.job->item);
      back.push_back(running.job);
    }
    refuse(turn, run);
  }
  hand_back(turn, back, true);
}

std::vector<ConsumerAdvert> JobIntake::adverts() const {
  std::vector<ConsumerAdvert> adverts;
  for (const auto& [number, consumer] : consumers_) {
    if (consumer.stopped) continue;
    const ConsumerConfig& config = consumer.config;
    for (const auto& pattern : config.topics.patterns()) {
      adverts.push_back({number, pattern.text(), config.parallel, can_kill(config),
                         config.is_remote, config.label});
    }
  }
  return adverts;
}

std::vector<QueueConsumer> JobIntake::loads() const {
  std::vector<QueueConsumer> loads;
  for (const auto& [number, consumer] : consumers_) {
    loads.push_back({.number = number,
                     .topics = consumer.config.topics.text(),
                     .slots = consumer.config.parallel,
                     .hwm = consumer.window.marks().high,
                     .lwm = consumer.window.marks().low,
                     .held = static_cast<unsigned>(consumer.window.occupancy()),
                     .running = std::min(consumer.running, consumer.config.parallel)});
  }
  return loads;
}

void JobIntake::hear(const NodeId& from, Incarnation life) {
  if (owners_.hear(from, life)) on_incarnation(from, life);
}

void JobIntake::on_item(Turn& turn, const NodeId& from, Incarnation life, const wire::JobItem& item,
                        Bytes payload) {
  hear(from, life);
  const auto at = consumers_.find(item.window.consumer);
  if (at == consumers_.end()) return hand_back(turn, from, {{{item.job_number, item.token}}});  // its handler is gone
  Rare<Terms> terms;
  if (!item.terms.empty() && !decode_terms(item.terms, terms.edit())) return;
  Consumer& consumer = at->second;
  const SenderKey sender{from, item.window.queue};
  if (consumer.window.on_item(sender, life, item.head) != Arrival::kTaken) return;
  owners_.count_job(from);
  consumer.automatic.on_item(item.params.size() + payload.size());
  auto job = std::make_shared<HeldJob>();
  job->from = sender;
  job->life = life;
  job->item = item.head.id();
  job->token = item.token;
  job->number = item.job_number;
  job->id = item.id;
  job->topic = item.topic;
  job->attempt = item.attempt;
  job->deliveries = item.deliveries;
  job->params = item.params;
  job->payload = std::move(payload);
  job->added = item.added;
  job->arrived = turn.mono;
  job->priority = item.priority;
  job->last_attempt = item.last_attempt;
  consumer.weighted |= terms->weight > 1;
  if (consumer.weighted) consumer.window.set_weight(sender, std::max<std::uint64_t>(terms->weight, 1));
  job->terms = std::move(terms);
  if (job->terms->home != 0 && !passes_fence(turn, consumer, job)) return;
  if (consumer.waiting.empty() && consumer.running < consumer.config.parallel) consumer.moved = turn.mono;
  const bool first = consumer.waiting.empty() && consumer.running <= consumer.config.parallel;
  consumer.prefetch.on_arrival(*job, first, item.head.announce.want > 0);
  consumer.waiting.push_back(std::move(job));
}

void JobIntake::on_piece(const NodeId& from) {
  for (auto& [number, consumer] : consumers_) consumer.window.on_piece(from);
}

void JobIntake::on_mark(Turn&, const NodeId& from, Incarnation life, const wire::WindowId& window,
                        const wire::Mark& mark) {
  hear(from, life);
  const auto at = consumers_.find(window.consumer);
  if (at != consumers_.end()) at->second.window.on_mark({from, window.queue}, life, mark);
}

void JobIntake::on_announce(Turn&, const NodeId& from, Incarnation life, const wire::WindowId& window,
                            const wire::Announce& announce) {
  hear(from, life);
  const auto at = consumers_.find(window.consumer);
  if (at != consumers_.end()) at->second.window.on_announce({from, window.queue}, life, announce);
}

// The owner took these jobs back while this node was unreachable. What has not started must not start. The owner may
// have left a running job to this node: the answer to the run's report tells.
void JobIntake::on_over(const NodeId& from, Incarnation life,
                        const wire::WindowId& window, const wire::WindowOver& over) {
  hear(from, life);
  const auto at = consumers_.find(window.consumer);
  if (at == consumers_.end() || over.receiver != self_) return;
  Consumer& consumer = at->second;
  const SenderKey sender{from, window.queue};
  const auto meant = [&](const HeldJob& job) {
    return job.from == sender && job.life == life && wire::lists(over.items, job.item);
  };
  std::erase_if(consumer.waiting, [&](const auto& job) {
    return meant(*job) && consumer.window.on_over(sender, job->item);
  });
  const auto runs = runs_that([&](const Running& running) {
    return running.consumer == window.consumer && !running.refused && meant(*running.job);
  });
  for (const auto run : runs) {
    const HeldJob& job = *running_.at(run).job;
    if (consumer.window.on_over(sender, job.item)) keep_reporting(run);
  }
}

void JobIntake::on_done_ack(Turn& turn, const NodeId& from, Incarnation life, const wire::JobDoneAck& ack) {
  hear(from, life);
  for (const auto number : ack.accepted) answered(turn, {ack.life, number});
  for (const auto number : ack.refused) answered(turn, {ack.life, number});
}

void JobIntake::answered(Turn& turn, const wire::Token& token) {
  const auto run = owners_.acknowledge(turn, token);
  const auto consumer = run ? consumers_.find(run->consumer) : consumers_.end();
  if (consumer == consumers_.end()) return;
  consumer->second.window.on_acknowledged(run->job->from, run->job->life, run->job->item);
  if (run->overdue) consumer->second.window.on_over(run->job->from, run->job->item);
}

void JobIntake::on_claims_ack(Turn& turn, const NodeId& from, Incarnation life,
                              const wire::JobClaimsAck& ack) {
  hear(from, life);
  std::unordered_set<wire::Token, TokenHash> refused;
  for (const auto& claim : ack.refused) {
    answered(turn, claim.token);
    refused.insert(claim.token);
  }
  for (const auto run : runs_that([&](const Running& running) {
         return !running.refused && refused.contains(running.job->token);
       })) {
    refuse(turn, run);
  }
  owners_.review_claims(from, claimed_runs(turn));
}

void JobIntake::set_waiting(RunId run, bool waiting) {
  const auto at = running_.find(run);
  if (at == running_.end() || std::exchange(at->second.waits, waiting) == waiting) return;
  Consumer& consumer = consumers_.at(at->second.consumer);
  --(waiting ? consumer.running : consumer.lent);
  ++(waiting ? consumer.lent : consumer.running);
  consumer.must_withdraw |= waiting;  // A lent slot begins no run that it was handed in advance.
}

void JobIntake::ended(Turn& turn, RunId run, JobEnd end, Nanos took) {
  set_waiting(run, false);
  const auto at = running_.find(run);
  HEADRACE_CHECK(at != running_.end());
  Running running = std::move(at->second);
  running_.erase(at);
  leave_place(*running.job);
  if (running.job->terms->alone) notify(Notice::kAloneEnded, *running.job);
  const auto consumer = consumers_.find(running.consumer);
  HEADRACE_CHECK(consumer != consumers_.end());
  --consumer->second.running;
  consumer->second.automatic.on_run(took);
  consumer->second.moved = turn.mono;
  const auto watched = watched_.find(run);
  const bool may_have_run = !running.is_unconfirmed || end.kind != JobEnd::Kind::kHandBack;
  if (may_have_run && end.kind == JobEnd::Kind::kHandBack && watched != watched_.end() && watched->second.stop_at <= turn.mono) {
    // Else it would begin again for ever.
    const auto limit = format_duration(running.job->terms->soft_time_limit);
    end = {JobEnd::Kind::kFail, {}, "it was interrupted at its soft time limit of " + limit, {}};
    end.unintended = true;
  }
  if (may_have_run && running.late) end = too_late(*running.job);
  const bool is_postponed = end.kind == JobEnd::Kind::kHandBack && end.retry_after;
  if (end.kind == JobEnd::Kind::kOk) {
    failures_ = {};
  } else if (!is_postponed && running.reason != StopReason::kStopped) {
    failures_.add(turn.mono, turn.mono - running.since);
  }
  WindowReceiver& window = consumer->second.window;
  // A hand-back that nobody asked the handler for is a completion: the owner may have to delay the job.
  const bool may_pause = end.retry_after || !(running.stopping || consumer->second.stopped);
  const bool goes_back = end.kind == JobEnd::Kind::kHandBack && !may_pause;
  // On the window's list stays only what an answer will take off.
  if (running.refused ? !owners_.is_pending(running.job->token) : goes_back) {
    window.hand_back(running.job->from, running.job->item);
    if (watched != watched_.end()) report(turn, running, watched->second);
    if (!running.refused) hand_back(turn, {running.job}, true);
  } else {
    window.on_ended(running.job->from, running.job->item);
    if (!running.refused) complete(turn, run, running, std::move(end), took);
  }
  watched_.erase(run);
}

void JobIntake::complete(Turn& turn, RunId run, const Running& running, JobEnd end, Nanos took) {
  end.error.resize(std::min(end.error.size(), limits::kErrorBytes));
  end.traceback.resize(std::min(end.traceback.size(), wire::kTracebackBytes));
  if (end.retry_after) end.retry_after = std::clamp(*end.retry_after, Millis{0}, kLongestDuration);
  if (end.result.size() > limits::kResultBytes) {
    end = JobEnd{JobEnd::Kind::kCancel, {}, "its result has " + std::to_string(end.result.size()) +
                 " bytes; the limit is " + std::to_string(limits::kResultBytes), {}};
    end.unintended = true;
  }
  // If the owner refuses the outputs, the attempt fails after its handler has succeeded.
  const bool may_fail_later = !end.outputs.empty() && running.job->last_attempt;
  if (end.unintended || end.try_elsewhere || may_fail_later) notify(Notice::kFailed, *running.job);
  end.result += end.outputs;
  wire::JobDone done{running.job->token, running.job->number, static_cast<std::uint8_t>(end.kind), end.result,
                     end.error, end.retry_after, end.traceback};
  const auto watched = watched_.find(run);
  const bool news = watched != watched_.end() && watched->second.serial > watched->second.noted;
  const auto notes = news ? call::to_bytes(watched->second.notes) : Bytes{};
  done.took = std::chrono::floor<Micros>(took);
  done.notes = notes;
  done.outputs = end.outputs.size();
  if (const Millis within = running.job->terms->stop_within; within != Millis{}) {
    done.in_time = end.kind == JobEnd::Kind::kOk && running.reason < StopReason::kStopped &&
                   turn.mono < running.job->arrived + within;
  }
  if (end.kind != JobEnd::Kind::kOk && end.kind != JobEnd::Kind::kHandBack) {
    done.cannot_run = end.try_elsewhere;
    done.may_pause = consumers_.at(running.consumer).config.may_pause;
  }
  for (Lone& lone : lone_) {
    if (lone.run == run) lone.until = turn.mono + running.job->trusted_for();
  }
  owners_.complete(turn, {running.consumer, running.job, running.overdue}, done, std::move(end.result));
}

void JobIntake::on_round_trip(const NodeId& node, Nanos took) {
  if (!owners_.contains(node)) return;
  for (auto& [number, consumer] : consumers_) {
    if (!consumer.window.idle()) consumer.automatic.on_round_trip(took);  // else each ping could end the rest
  }
}

void JobIntake::on_dead(const NodeId& node) {
  std::erase_if(homes_, [&](const auto& one) { return one.second.node == node && !one.second.on_record; });
  for (auto& [number, consumer] : consumers_) consumer.window.on_dead(node);
  for (auto& [run, watched] : watched_) {
    if (watched.asking && running_.at(run).job->from.node == node) next_watch_ = watched.stop_at = MonoTime{};
  }
  for (const auto& [run, running] : running_) {
    if (running.job->from.node == node) keep_reporting(run);
  }
}

void JobIntake::on_incarnation(const NodeId& node, Incarnation life) {
  for (auto& [number, consumer] : consumers_) consumer.window.on_incarnation(node, life);
  owners_.on_incarnation(node, life);
}

void JobIntake::forget(Turn& turn, const NodeId& node) {
  for (auto& [number, consumer] : consumers_) consumer.window.forget(node);
  owners_.forget(node);
  // Nobody is left to be told how they end.
  const auto of_node = [&](const Running& running) { return running.job->from.node == node; };
  for (const auto run : runs_that(of_node)) refuse(turn, run);
}

void JobIntake::end_turn(Turn& turn) {
  if (last_number_ == 0 && owners_.empty()) return;
  check_deadlines(turn);
  check_watched(turn);
  supervise(turn);
  if (!first_waits_.empty()) begin_first_waits(turn);
  for (auto& [number, consumer] : consumers_) {
    collect(turn, number, consumer);
    const bool ahead = consumer.running > consumer.config.parallel || !places_.empty();
    const bool must = std::exchange(consumer.must_withdraw, false);
    const bool withdraws = (std::exchange(consumer.withdraws, false) && ahead) || must;
    if (withdraws && !consumer.stopped) turn.act(WithdrawJobs{number});
  }
  start_waiting(turn);
  check_watched(turn);
  if (owners_.has_claims_due(turn.mono)) owners_.send_claims(turn, claimed_runs(turn));
}

void JobIntake::collect(Turn& turn, ConsumerNumber number, Consumer& consumer) {
  if (!consumer.config.marks && !consumer.stopped) set_marks(consumer, turn.mono);
  trim_prefetch(turn, consumer);
  std::vector<WindowReceiver::Outgoing> states;
  std::vector<WindowReceiver::Dropped> dropped;
  consumer.window.collect(states, dropped);
  for (const auto& drop : dropped) {
    std::erase_if(consumer.waiting, [&](const auto& job) { return job->item == drop.item && job->from == drop.from; });
  }
  for (const auto& outgoing : states) {
    Bytes message;
    wire::Writer out(message);
    out.array(3).u64(wire::number(wire::Kind::kWindowState));
    encode(out, wire::WindowId{number, outgoing.to.queue});
    encode(out, outgoing.state);
    turn.send(outgoing.to.node, wire::Lane::kControl, std::move(message));
  }
  if (consumer.window.period_needed()) next_period_ = std::min(next_period_, turn.mono + kWindowPeriod);
}

void JobIntake::set_marks(Consumer& consumer, MonoTime now) {
  consumer.automatic.update(consumer.stalled_for(now));
  auto marks = consumer.automatic.marks();
  marks.high = std::min(marks.high + consumer.lent, limits::kHighWaterMark);
  marks.low = std::min(marks.low + consumer.lent, marks.high - 1);
  consumer.window.set_marks(marks);
}

// A run that was told to stop keeps its place under an order or a limit until it ends, or its lease does.
OwnerExchange::Jobs JobIntake::claimed_runs(const Now& now) const {
  OwnerExchange::Jobs jobs;
  for (const auto& [run, running] : running_) {
    const Terms& terms = *running.job->terms;
    if (!running.refused || (terms.in_order && now.mono < running.answered + place_is_kept_for(terms.lease)))
      jobs.push_back(running.job.get());
  }
  return jobs;
}

void JobIntake::tick(Turn& turn) {
  if (next_period_ <= turn.mono) {
    next_period_ = kNever;
    for (auto& [number, consumer] : consumers_) {
      if (!consumer.window.period_needed()) continue;
      consumer.window.on_period();
    }
    for (auto at = consumers_.begin(); at != consumers_.end();) {
      Consumer& consumer = at->second;
      const bool quiet = consumer.stopped && consumer.running + consumer.lent == 0 && consumer.window.idle();
      consumer.quiet = quiet ? consumer.quiet + 1 : 0;
      at = consumer.quiet > kFarewell ? consumers_.erase(at) : std::next(at);
    }
  }
  if (owners_.next_timer() <= turn.mono) owners_.repeat_completions(turn);
}

void JobIntake::held_up() {
  for (const auto& [run, running] : running_) keep_reporting(run);
}

void JobIntake::on_suspend(Nanos duration) {
  suspended_ += duration;
  for (auto& [run, running] : running_) running.answered -= duration;
  held_up();
}

MonoTime JobIntake::next_timer() const {
  return std::min({next_period_, owners_.next_timer(), next_watch_, next_begin_by_, next_supervision_});
}

void JobIntake::metrics(MetricList& out) const {
  std::uint64_t consumers = 0, prefetched = 0, waiting = 0;
  for (const auto& [number, consumer] : consumers_) {
    if (!consumer.stopped) ++consumers;
    prefetched += consumer.waiting.size();
    waiting += consumer.lent;
  }
  out.gauge("headrace_consumers", consumers, "Job consumers on this node.");
  out.gauge("headrace_consumer_jobs_prefetched", prefetched,
            "Jobs that wait on this node for a free handler.");
  out.gauge("headrace_consumer_jobs_running", running_.size(),
            "Jobs that were passed to handlers on this node.");
  out.gauge("headrace_consumer_jobs_waiting", waiting,
            "Running jobs on this node whose handlers wait for another job.");
  out.gauge("headrace_consumer_completions_pending", owners_.pending(),
            "Outcomes that the owner node has not acknowledged yet.");
}

}  // namespace headrace::job
