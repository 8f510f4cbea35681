// What the facade asks of a node's jobs.
#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "core/router/authorize.h"
#include "headrace/limits/node.h"
#include "nodes/control/failing_jobs.h"
#include "nodes/control/on_stop.h"
#include "nodes/control/try_calls.h"
#include "nodes/handlers/job_rounds.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/interrupt.h"
#include "nodes/trust/credential_files.h"

namespace headrace::runtime {

namespace {

constexpr Millis kBeforeLending{10};     // of a handler, in which quick jobs end
constexpr Millis kBeforeLendingAgain{1};  // its next job may be waiting for its slot, too
constexpr Millis kHandlerRound{1'000};   // its consumer may end meanwhile
constexpr Millis kLookForStops{10};

tl::unexpected<Error> node_closed() { return fail(Code::kClosed, "the node is closed"); }

tl::unexpected<Error> interrupted_call(bool adds) {
  return fail(adds ? Code::kOutcomeUnknown : Code::kTimeout, "the wait was interrupted");
}

// Begins it at the Peer.
BeginCall begin(call::Any call, Deadline deadline) {
  return [call = std::move(call), deadline](Peer& peer, const Now& now, CallNumber number) mutable {
    peer.ask(now, number, std::move(call), deadline);
  };
}

// Likewise for a handler's wait, which the loop must be able to find (WaitRefused).
BeginCall begin_wait(const call::WaitJob& wait, Deadline deadline, std::weak_ptr<RunningJobState> by) {
  return [wait, deadline, by = std::move(by)](Peer& peer, const Now& now, CallNumber number) {
    if (const auto run = by.lock()) {
      run->awaited = wait.id;
      run->waiting_call = number;
    }
    peer.ask(now, number, wait, deadline);
  };
}

// Returns a task that cancels the call. Post the task after the call.
std::function<void(Loop&)> make_cancellable(BeginCall& call) {
  const auto begun = std::make_shared<CallNumber>(0);
  call = [begun, first = std::move(call)](Peer& peer, const Now& now, CallNumber number) {
    *begun = number;
    first(peer, now, number);
  };
  return [begun](Loop& loop) { loop.cancel_call(*begun); };
}

}  // namespace

Result<Answer> Runtime::ask(call::Any call, Deadline deadline) { return ask_until(std::move(call), deadline); }

Result<Answer> Runtime::ask_until(call::Any call, Deadline deadline,
                                  const std::shared_ptr<RunningJobState>& awaiting) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  const auto bytes = call::bytes_of(call);
  const bool changes = call::changes(call);
  if (auto place = places_.take(bytes, deadline.at(), in_callback()); !place) return fail(place.error());
  // Shared, since the loop may still be leaving set_value() when the caller has the answer.
  auto promise = std::make_shared<std::promise<Result<Answer>>>();
  auto future = promise->get_future();
  Waiter waiter;
  waiter.callback = [promise](Result<Answer> answer) { promise->set_value(std::move(answer)); };
  waiter.adds = changes;
  const bool only_reads = call::only_reads(call);
  BeginCall start = awaiting ? begin_wait(std::get<call::WaitJob>(call), deadline, awaiting)
                             : begin(std::move(call), deadline);
  const auto cancel = only_reads ? make_cancellable(start) : nullptr;
  const bool begun = loop_->call(std::move(waiter), std::move(start));
  Result<Answer> answer = node_closed();
  if (begun) answer = wait_for(future) ? future.get() : interrupted_call(changes);
  if (cancel && future.valid()) loop_->post(cancel);
  places_.give_back(1, bytes);
  return answer;
}

Result<bool> Runtime::try_ask(call::Any call, Deadline deadline, Then<Answer> done) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  const auto bytes = call::bytes_of(call);
  if (auto place = places_.try_take(bytes, in_callback()); !place || !*place) return place;
  Waiter waiter{std::move(done), true, bytes, call::changes(call)};
  if (loop_->call(std::move(waiter), begin(std::move(call), deadline))) return true;
  places_.give_back(1, bytes);
  return node_closed();
}

Result<void> Runtime::begin_ask(call::Any call, Deadline deadline, MonoTime room_deadline,
                                Then<Answer> done, const std::stop_token& given_up) {
  if (auto ours = usable(); !ours) return ours;
  const auto bytes = call::bytes_of(call);
  if (auto place = places_.take(bytes, room_deadline, in_callback()); !place) return place;
  Waiter waiter;
  const auto on_stop = std::make_shared<control::OnStop>();
  waiter.callback = [this, bytes, on_stop, done = std::move(done)](Result<Answer> answer) {
    places_.give_back(1, bytes);
    done(std::move(answer));
  };
  waiter.adds = call::changes(call);
  BeginCall start = begin(std::move(call), deadline);
  on_stop->watch(given_up, [this, cancel = make_cancellable(start)] { loop_->post(cancel); });
  if (loop_->call(std::move(waiter), std::move(start))) return {};
  places_.give_back(1, bytes);
  return node_closed();
}

// A callback must not wait for a place, because places become free only when callbacks return.
Result<void> Runtime::take_async_place(std::size_t bytes) {
  return in_callback() ? control::or_full(places_.try_take(bytes, true)) : places_.take(bytes, kNever);
}

Result<void> Runtime::add_async(NewJob job, std::function<void(Result<JobHandle>)> done) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  const auto bytes = call::bytes_of(job);
  if (auto place = take_async_place(bytes); !place) return place;
  Waiter waiter;
  waiter.callback = control::with_handle(weak_from_this(), std::move(done));
  waiter.on_worker = true;
  waiter.bytes = bytes;
  waiter.adds = true;
  if (loop_->add(std::move(waiter), std::move(job))) return {};
  places_.give_back(1, bytes);
  return node_closed();
}

Result<void> Runtime::ask_async(call::Any call, std::function<void(Result<Answer>)> done) {
  if (auto ours = usable(); !ours) return ours;
  const auto bytes = call::bytes_of(call);
  if (auto place = take_async_place(bytes); !place) return place;
  const auto deadline = setup_.keeps() ? Deadline() : transfer_deadline();
  if (loop_->call({std::move(done), true, bytes, true}, begin(std::move(call), deadline)))
    return {};
  places_.give_back(1, bytes);
  return node_closed();
}

Result<JobInfo> Runtime::wait(const JobId& id, std::uint64_t result_bytes,
                              std::optional<Millis> timeout) {
  const auto deadline = timeout ? deadline_after(mono_now(), *timeout) : kNever;
  control::FailureWatch failures(weak_from_this(), timeout.has_value());
  HandlerWait absence;
  const bool in_handler = absence.possible();
  // A handler of another node in this process has a run too, but this node knows nothing of that run.
  const auto own_run = jobs_.on_worker() ? HandlerWait::run() : nullptr;
  const Millis before_lending = in_handler && HandlerWait::run()->has_waited ? kBeforeLendingAgain : kBeforeLending;
  for (Millis patience = in_handler ? before_lending : timers::kWaitRound;;) {
    const auto round = std::min({deadline, failures.look_at(), mono_now() + patience});
    auto info = to_info(ask_until(call::WaitJob{.id = id, .result_bytes = result_bytes}, round, own_run));
    const auto next = call::next_round(info);
    if (!next) return info;
    if (interrupted()) return interrupted_call(false);
    if (mono_now() >= deadline) {
      // It may have ended all the same: a time-out of 0 leaves no time for the question alone.
      auto last = headrace::ask(*this, call::GetJob{id, result_bytes}, Millis{0});
      if (last && is_terminal(last->state)) return last;
      if (last || info) return fail(control::timeout_after(*timeout, weak_from_this(), last ? *last : *info));
      return fail(Code::kTimeout, info.error().message);
    }
    if (mono_now() >= failures.look_at()) failures.look(headrace::ask(*this, call::GetJob{id, 0}, Millis{0}));
    if (*next > Millis{0}) board_.pause(*next);
    if (!in_handler) continue;
    const bool first = std::exchange(patience, kHandlerRound) == before_lending;
    if (auto aside = step_aside(absence, id, first); !aside) return fail(aside.error());
  }
}

// The handler that waits lets another run have its slot. Where that can't be, a job that needs the slot
// is left to other nodes for one round.
Result<void> Runtime::step_aside(HandlerWait& absence, const JobId& id, bool first) {
  if (auto goes_on = HandlerWait::check_interrupt(); !goes_on) return goes_on;
  absence.announce(id);
  if (!absence.possible()) return {};
  auto begun = absence.begin();
  if (begun || first) return {};
  const auto job = headrace::ask(*this, call::GetJob{id, 0}, kHandlerRound);
  return job && HandlerWait::blocks(*job) ? begun : Result<void>{};
}

Result<std::shared_ptr<ConsumerHandle>> Runtime::consume(job::ConsumerConfig config,
                                                         Handler handler, bool one_thread) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  if (board_.closed()) return node_closed();
  if (auto valid = board_.check_credential(); !valid) return fail(valid.error());
  // The stores would refuse the whole advert, and so the node's later consumers too.
  if (const auto& credential = setup_.protection.security.credential) {
    const IdentityPtr own = identity_of(credential->certificate);
    for (const TopicPattern& pattern : config.topics.patterns()) {
      if (auto allowed = authorize_consumer(*own, pattern.text()); !allowed) return fail(allowed.error());
    }
  }
  if (!setup_.internal.supervisor) {  // Otherwise the parent has checked.
    if (auto safe = check_authority_is_protected(setup_.protection.credential_path); !safe) return fail(safe.error());
  }
  config.one_thread = one_thread;
  auto threads = jobs_.reserve(one_thread ? 1 : config.parallel);
  if (!threads) return fail(threads.error());
  const auto key = ++last_consumer_;
  // The window that was asked for bounds what waits, too.
  const auto most = config.marks ? config.marks->high - 1 : limits::kWaitingHandlers;
  const auto slots = std::make_shared<Slots>(
      jobs_, [this](JobEnded ended, bool urgent) { loop_->job_ended(std::move(ended), urgent); },
      config.parallel,
      Lending{setup_.identity.id, most, [this](const RunningJobState& run, bool waiting) {
                loop_->post([era = run.era, id = run.run, waiting](Loop& loop) {
                  loop.jobs().job_waits(era, id, waiting);
                });
              },
              [this](const RunningJobState& run, const JobId& awaited) {
                loop_->post([era = run.era, id = run.run, awaited](Loop& loop) {
                  loop.jobs().job_awaits(era, id, awaited);
                });
              }},
      one_thread);
  // The loop lets go of it last.
  const std::shared_ptr<const ConsumerEntry> entry(
      new ConsumerEntry{key, std::move(config), std::move(handler), std::move(*threads), slots,
                        [this](std::uint64_t era, job::RunId run) {
                          loop_->post([era, run](Loop& loop) { loop.jobs().job_has_notes(era, run); });
                        },
                        log(),
                        [this, owner = slots.get()](std::function<void()> task) { done_.post(std::move(task), owner); },
                        weak_from_this()},
      [this](const ConsumerEntry* ended) {
        part_with(std::shared_ptr<const ConsumerEntry>(ended));
      });
  auto handle = std::make_shared<ConsumerHandle>();
  handle->runtime = weak_from_this();
  handle->key = key;
  handle->slots = slots;
  {
    const std::lock_guard lock(slots_mutex_);
    std::erase_if(slots_, [](const auto& one) { return one.expired(); });
    slots_.push_back(slots);
  }
  // Other nodes cannot read an advert with more consumers.
  handle->patterns = entry->config.topics.patterns().size();
  if ((consumers_ += handle->patterns) > limits::kConsumers) {
    consumers_ -= handle->patterns;
    return fail(Code::kFull, "a node can have " + std::to_string(limits::kConsumers) +
                                 " consumers, and each topic in a list counts as one; use a "
                                 "wildcard pattern to consume several topics with one consumer");
  }
  if (!loop_->post([entry](Loop& loop) { loop.jobs().add_consumer(entry); })) return node_closed();
  return handle;
}

void Runtime::stop_consumer(std::uint64_t key, std::size_t patterns) {
  if (!usable()) return;
  loop_->post([key](Loop& loop) { loop.jobs().stop_consumer(key); });
  consumers_ -= patterns;
}

void ConsumerHandle::stop() {
  if (std::exchange(stopped, true)) return;
  if (const auto alive = runtime.lock()) alive->stop_consumer(key, patterns);
}

void ConsumerHandle::interrupt() {
  stop();
  if (const auto alive = runtime.lock(); alive && alive->usable()) slots->interrupt();
}

void ConsumerHandle::end() {
  stop();
  const auto alive = runtime.lock();
  if (!alive || !alive->usable()) return;  // none runs, or it is the parent's
  slots->end();
  // The program's loop may be the caller, so the stop callbacks must run here.
  const auto wait = [&, &own_loop = alive->own_loop()](MonoTime until) {
    while (own_loop.taken()) {
      own_loop.run_tasks_of(slots.get());
      if (slots->wait_idle(std::min(until, mono_now() + kLookForStops)) || mono_now() >= until) return;
    }
    slots->wait_idle(until);
  };
  wait(mono_now() + slots->grace());
  slots->abandon();
  wait(kNever);
}

}  // namespace headrace::runtime
