#include "core/job/consumer/job_intake.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "core/base/check.h"
#include "core/flow/period.h"
#include "core/job/limited.h"
#include "core/job/terms_codec.h"
#include "core/wire/blob.h"
#include "core/wire/kinds.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

// A lost completion is rare and its list entry keeps the lease meanwhile: repeats need not be eager.
constexpr Millis kFirstRepeat{500};
constexpr unsigned kLastRepeat = 10;  // times the first
constexpr std::size_t kControlResult = 4096;  // larger results travel on the data lane
constexpr unsigned kRepeatsUntilBlocked = 4;  // 7.5 s, and more for a result of several megabytes
// A large result that is repeated while it is under way pushes itself out of a slow link.
constexpr std::size_t kSlowLink = 4 << 20;  // a second
// Periods for which a stopped consumer that holds nothing still tells owners so. They may have forgotten it, and never
// answer; what arrives later is handed back.
constexpr unsigned kFarewell = 50;

// A handler may have kept the job (RunningJob::hold), so its contents are left to it.
std::shared_ptr<HeldJob> without_contents(const std::shared_ptr<HeldJob>& held) {
  const HeldJob& job = *held;
  if (job.params.size() + job.payload.size() <= sizeof job) return held;
  auto rest = std::make_shared<HeldJob>();
  rest->from = job.from;
  rest->life = job.life;
  rest->item = job.item;
  rest->token = job.token;
  rest->number = job.number;
  rest->id = job.id;
  rest->attempt = job.attempt;
  rest->deliveries = job.deliveries;
  return rest;
}

Nanos first_pause(std::size_t large) { return kFirstRepeat + Millis{large * 1000 / kSlowLink}; }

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
    for (const auto& pattern : consumer.config.topics.patterns())
      adverts.push_back({number, pattern.text(), consumer.config.parallel, consumer.config.kills_work || supervision_});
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

JobIntake::Owner& JobIntake::hear(const NodeId& from, Incarnation life) {
  Owner& owner = owners_[from];
  ++owner.messages;
  if (owner.life < life) {
    if (owner.life != 0) on_incarnation(from, life);
    owner.life = life;
  }
  return owner;
}

void JobIntake::on_item(Turn& turn, const NodeId& from, Incarnation life, const wire::JobItem& item,
                        Bytes payload) {
  Owner& owner = hear(from, life);
  const auto at = consumers_.find(item.window.consumer);
  if (at == consumers_.end()) return hand_back(turn, from, {{{item.job_number, item.token}}});  // its handler is gone
  Rare<Terms> terms;
  if (!item.terms.empty() && !decode_terms(item.terms, terms.edit())) return;
  Consumer& consumer = at->second;
  const SenderKey sender{from, item.window.queue};
  if (consumer.window.on_item(sender, life, item.head) != Arrival::kTaken) return;
  ++owner.jobs;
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
  job->result_bytes = item.result_bytes;
  job->added = item.added;
  job->arrived = turn.mono;
  job->priority = item.priority;
  if (supports(item.level, Feature::kLastAttempts)) job->last_attempt = item.last_attempt;
  job->takes_large_outputs = supports(item.level, Feature::kLargeOutputs);
  consumer.weighted |= terms->weight > 1;
  if (consumer.weighted) consumer.window.set_weight(sender, std::max<std::uint64_t>(terms->weight, 1));
  job->terms = std::move(terms);
  if (job->terms->home != 0 && !passes_fence(turn, consumer, job)) return;
  if (consumer.waiting.empty() && consumer.running < consumer.config.parallel) consumer.moved = turn.mono;
  const bool first = consumer.waiting.empty() && consumer.running <= consumer.config.parallel;
  consumer.prefetch.on_arrival(*job, first, item.head.announce.want > 0);
  consumer.waiting.push_back(std::move(job));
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
// have left a running job to this node: the answer to the run's report tells. Release 0.1 takes no reports.
void JobIntake::on_over(Turn& turn, const NodeId& from, Incarnation life,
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
    if (consumer.window.on_over(sender, job.item)) job.added ? keep_reporting(run) : refuse(turn, run);
  }
}

void JobIntake::on_done_ack(Turn& turn, const NodeId& from, Incarnation life, const wire::JobDoneAck& ack) {
  hear(from, life);
  for (const auto number : ack.accepted) answered(turn, {ack.life, number});
  for (const auto number : ack.refused) answered(turn, {ack.life, number});
}

void JobIntake::answered(Turn& turn, const wire::Token& token) {
  const auto at = completions_.find(token);
  if (at == completions_.end()) return;
  const Completion& completion = at->second;
  const auto consumer = consumers_.find(completion.consumer);
  if (consumer != consumers_.end()) {
    consumer->second.window.on_acknowledged(completion.job->from, completion.job->life, completion.job->item);
    if (completion.overdue) consumer->second.window.on_over(completion.job->from, completion.job->item);
  }
  const bool large = completion.blob != 0;
  const NodeId owner = completion.job->from.node;
  if (completion.lane() == wire::Lane::kData && owners_.contains(owner)) owners_.at(owner).data_blocked = false;
  completions_.erase(at);
  if (large) send_next_large(turn, owner);
}

void JobIntake::on_claims_ack(Turn& turn, const NodeId& from, Incarnation life,
                              const wire::JobClaimsAck& ack) {
  Owner& owner = hear(from, life);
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
  const auto old = [&](const HeldJob& job) { return job.from.node == from && job.life < owner.life; };
  const bool more =
      std::any_of(running_.begin(), running_.end(),
                  [&](const auto& entry) { return old(*entry.second.job) && is_claimed(turn, entry.second); }) ||
      std::any_of(completions_.begin(), completions_.end(), [&](const auto& entry) { return old(*entry.second.job); });
  owner.claims_due = more;  // the list renews the leases, so it goes on while there is one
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
  if (end.kind == JobEnd::Kind::kHandBack && watched != watched_.end() && watched->second.stop_at <= turn.mono) {
    // Else it would begin again for ever.
    const auto limit = format_duration(running.job->terms->soft_time_limit);
    end = {JobEnd::Kind::kFail, {}, "it was interrupted at its soft time limit of " + limit, {}};
    end.unintended = true;
  }
  if (running.late) end = too_late(*running.job);
  WindowReceiver& window = consumer->second.window;
  // A hand-back that nobody asked the handler for is a completion: the owner may have to delay the job.
  const bool may_pause = running.job->priority && (end.retry_after || !(running.stopping || consumer->second.stopped));
  const bool goes_back = end.kind == JobEnd::Kind::kHandBack && !may_pause;
  // On the window's list stays only what an answer will take off.
  if (running.refused ? !completions_.contains(running.job->token) : goes_back) {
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
  if (end.kind == JobEnd::Kind::kGiveUp && !running.job->added) end.kind = JobEnd::Kind::kCancel;
  end.error.resize(std::min(end.error.size(), limits::kErrorBytes));
  end.traceback.resize(std::min(end.traceback.size(), wire::kTracebackBytes));
  if (end.retry_after) end.retry_after = std::clamp(*end.retry_after, Millis{0}, kLongestDuration);
  const auto most = std::clamp<std::uint64_t>(running.job->result_bytes, limits::kResultInRow, limits::kResultBytes);
  if (end.result.size() > most) {
    end = JobEnd{JobEnd::Kind::kCancel, {}, "its result has " + std::to_string(end.result.size()) +
                 " bytes; the limit is " + std::to_string(most) +
                 (most < limits::kResultBytes ? " because its owner runs an older Headrace" : ""), {}};
    end.unintended = true;
  }
  // If the owner refuses the outputs, the attempt fails after its handler has succeeded.
  const bool may_fail_later = !end.outputs.empty() && running.job->last_attempt.value_or(false);
  if (end.unintended || end.try_elsewhere || may_fail_later) notify(Notice::kFailed, *running.job);
  end.result += end.outputs;
  wire::JobDone done{running.job->token, running.job->number, static_cast<std::uint8_t>(end.kind), end.result,
                     end.error, end.retry_after, end.traceback};
  Completion completion{running.consumer, without_contents(running.job), {}, {}, 0, kNever,
                        first_pause(0), running.overdue};
  const auto watched = watched_.find(run);
  const bool news = watched != watched_.end() && watched->second.serial > watched->second.noted;
  const auto notes = news ? call::to_bytes(watched->second.notes) : Bytes{};
  done.took = std::chrono::floor<Micros>(took);
  done.notes = notes;
  done.outputs = end.outputs.size();
  if (end.kind != JobEnd::Kind::kOk && end.kind != JobEnd::Kind::kHandBack) {
    done.cannot_run = end.try_elsewhere;
    done.may_pause = consumers_.at(running.consumer).config.may_pause;
  }
  for (Lone& lone : lone_) {
    if (lone.run == run) lone.until = turn.mono + running.job->trusted_for();
  }
  if (end.result.size() > limits::kResultInRow) {
    done.result = {};
    done.blob = completion.blob = turn.next_blob();
    completion.pause = first_pause(end.result.size());
    completion.result = std::move(end.result);
  }
  completion.message.reserve(56 + done.result.size());
  encode(completion.message, done);
  if (completion.blob == 0 || !sends_large(running.job->from.node)) send(turn, completion);
  completions_.emplace(running.job->token, std::move(completion));
}

wire::Lane JobIntake::Completion::lane() const {
  return blob != 0 || message.size() > kControlResult ? wire::Lane::kData : wire::Lane::kControl;
}

void JobIntake::send(Turn& turn, Completion& completion) {
  const auto& owner = completion.job->from.node;
  const auto lane = completion.lane();
  wire::cut_blob(completion.blob, completion.result, limits::kChunkBytes,
                 [&](Bytes piece) { turn.send(owner, lane, std::move(piece)); });
  turn.send(owner, lane, completion.message);
  completion.repeat = turn.mono + completion.pause;
  completion.pause = std::min(completion.pause * 2, first_pause(completion.result.size()) * kLastRepeat);
  next_repeat_ = std::min(next_repeat_, completion.repeat);
}

// Large results go to an owner one after the other: together they could push each other out of a slow link for ever.
bool JobIntake::sends_large(const NodeId& to) const {
  return std::any_of(completions_.begin(), completions_.end(), [&](const auto& entry) {
    const Completion& completion = entry.second;
    return completion.blob != 0 && completion.repeat != kNever && completion.job->from.node == to;
  });
}

void JobIntake::send_next_large(Turn& turn, const NodeId& to) {
  if (sends_large(to)) return;
  Completion* next = nullptr;
  for (auto& [token, completion] : completions_) {
    if (completion.blob == 0 || completion.job->from.node != to) continue;
    if (next == nullptr || completion.blob < next->blob) next = &completion;
  }
  if (next != nullptr) send(turn, *next);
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
  const auto at = owners_.find(node);
  if (at == owners_.end() || at->second.life >= life) return;  // nothing came from an earlier life
  Owner& owner = at->second;
  // Also with nothing to claim: the empty list is what tells the owner that nothing of it runs here.
  owner.claims_due = true;
  owner.claims_at = MonoTime::min();
  owner.life = life;
  // What was on its way to the earlier life is lost, and a large result would not be repeated for long.
  for (auto& [token, completion] : completions_) {
    if (completion.blob == 0 || completion.repeat == kNever || completion.job->from.node != node) continue;
    completion.repeat = next_repeat_ = MonoTime{};
    completion.pause = first_pause(completion.result.size());
  }
}

void JobIntake::forget(Turn& turn, const NodeId& node) {
  for (auto& [number, consumer] : consumers_) consumer.window.forget(node);
  std::erase_if(completions_, [&](const auto& entry) { return entry.second.job->from.node == node; });
  // Nobody is left to be told how they end.
  const auto of_node = [&](const Running& running) { return running.job->from.node == node; };
  for (const auto run : runs_that(of_node)) refuse(turn, run);
  owners_.erase(node);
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
  for (auto& [node, owner] : owners_) {
    if (owner.claims_due && owner.claims_at <= turn.mono) send_claims(turn, node, owner);
  }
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

void JobIntake::hand_back(Turn& turn, const std::vector<std::shared_ptr<HeldJob>>& jobs, bool started) {
  std::map<NodeId, wire::JobHandBack> by_owner;
  for (const auto& job : jobs) by_owner[job->from.node].jobs.push_back({job->number, job->token});
  for (auto& [node, back] : by_owner) {
    back.started = started;
    hand_back(turn, node, back);
  }
}

void JobIntake::hand_back(Turn& turn, const NodeId& to, const wire::JobHandBack& back) {
  Bytes message;
  encode(message, back);
  turn.send(to, wire::Lane::kControl, std::move(message));
}

// A run that was told to stop keeps its place under an order or a limit until it ends, or its lease does.
bool JobIntake::is_claimed(const Now& now, const Running& running) {
  const Terms& terms = *running.job->terms;
  return !running.refused || (terms.in_order && now.mono < running.answered + place_is_kept_for(terms.lease));
}

void JobIntake::send_claims(Turn& turn, const NodeId& to, Owner& owner) {
  std::vector<wire::JobClaim> claims;
  Millis again = 10 * kWindowPeriod;
  const auto claim = [&](const HeldJob& job) {
    if (job.from.node != to || job.life >= owner.life) return;
    claims.push_back({job.number, job.token});
    again = std::clamp<Millis>(job.terms->lease / 4, kWindowPeriod, again);
  };
  for (const auto& [run, running] : running_) {
    if (is_claimed(turn, running)) claim(*running.job);
  }
  for (const auto& [token, completion] : completions_) claim(*completion.job);
  for (const auto& part : wire::in_messages(std::move(claims))) {
    Bytes message;
    encode(message, part);
    turn.send(to, wire::Lane::kControl, std::move(message));
  }
  owner.claims_at = turn.mono + again;
  next_repeat_ = std::min(next_repeat_, owner.claims_at);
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
  if (next_repeat_ <= turn.mono) repeat_completions(turn);
}

void JobIntake::repeat_completions(Turn& turn) {
  next_repeat_ = kNever;
  std::vector<Completion*> due;
  for (auto& [token, completion] : completions_) {
    if (completion.repeat <= turn.mono) due.push_back(&completion);
    else next_repeat_ = std::min(next_repeat_, completion.repeat);
  }
  std::sort(due.begin(), due.end(), [](auto* a, auto* b) { return a->job->token < b->job->token; });
  for (Completion* completion : due) {
    if (completion->lane() == wire::Lane::kData) check_data_lane(turn, *completion);
    send(turn, *completion);
  }
  for (const auto& [node, owner] : owners_) {
    if (owner.claims_due) next_repeat_ = std::min(next_repeat_, std::max(owner.claims_at, turn.mono));
  }
}

// An owner that is offline or paused sends nothing, so its data port is not blamed.
void JobIntake::check_data_lane(Turn& turn, Completion& completion) {
  const auto at = owners_.find(completion.job->from.node);
  if (at == owners_.end()) return;
  Owner& owner = at->second;
  const bool spoke = std::exchange(completion.owner_messages, owner.messages) != owner.messages;
  completion.ignored = spoke ? completion.ignored + 1 : 0;
  if (completion.ignored < kRepeatsUntilBlocked || std::exchange(owner.data_blocked, true)) return;
  const Contact contact = find_contact_ ? find_contact_(at->first) : Contact{at->first.hex()};
  turn.note(LogCode::warning("job.result_undelivered"),
            "node " + contact.name + " answers, but has not acknowledged the result of job " +
                completion.job->id.hex() + ", which was sent to its data port at " + contact.data_endpoint +
                "; open this port in the firewall, or check whether the network or that node's disk is overloaded");
}

void JobIntake::held_up() {
  for (const auto& [run, running] : running_) keep_reporting(run);
}

MonoTime JobIntake::next_timer() const {
  return std::min({next_period_, next_repeat_, next_watch_, next_begin_by_, next_supervision_});
}

void JobIntake::count_links(call::LinkTotals& links) const {
  for (const auto& [node, owner] : owners_) links[node].jobs_received = owner.jobs;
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
  out.gauge("headrace_consumer_completions_pending", completions_.size(),
            "Outcomes that the owner node has not acknowledged yet.");
}

}  // namespace headrace::job
