// EventPlane: registrations, and the workers that run their callbacks.
#include <algorithm>
#include <bit>
#include <exception>

#include "core/event/event_id.h"
#include "core/topic/foreign_syntax.h"
#include "core/value/value_codec.h"
#include "core/wire/event_extras.h"
#include "headrace/limits/shared_memory.h"
#include "nodes/events/aligned_payload.h"
#include "nodes/events/already_reported.h"
#include "nodes/events/answering.h"
#include "nodes/events/event_plane.h"
#include "nodes/events/waits.h"
#include "nodes/events/warnings.h"
#include "nodes/threads/host_lock.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/thread.h"

namespace headrace::runtime {
namespace {

// What a registration may use of a worker before others get their turn.
constexpr Millis kTurnTime{5};
constexpr unsigned kTurnBatches = 16;
constexpr std::size_t kCallbacksPerLook = 32;  // at the clock
constexpr std::size_t kPageBytes = 4 << 20;    // of retained events, for a client
constexpr Micros kQuick{100};                  // a callback that the loop may run itself

void pass_drops(const EventIntake& intake, RegistrationId id, EventQueue* buffer) {
  const auto* use = buffer != nullptr ? intake.use(id) : nullptr;
  if (use != nullptr) buffer->set_feeder_drops(use->dropped, use->missed);
}

}  // namespace

EventIntake::Progress EventPlane::progress(RegistrationId id) const {
  const auto at = runners_.find(id);
  if (at == runners_.end()) return {};
  const auto& [before, last] = at->second->requests;
  const Runner& runner = *at->second;
  // The reader of a full buffer sets the pace, event by event.
  const auto ended = runner.buffer && runner.buffer->has_backpressure()
                         ? runner.buffer->taken() + runner.declined.load(std::memory_order_relaxed)
                         : runner.ended.load(std::memory_order_relaxed);
  return {ended, std::min(before, last)};
}

Result<RegistrationId> EventPlane::add_registration(const Wanted& wanted, Callback callback,
                                                    Evaluate evaluate,
                                                    std::shared_ptr<EventQueue> buffer,
                                                    ForClient client) {
  auto registration = to_registration(wanted, evaluate != nullptr);
  if (!registration) return fail(registration.error());
  // A client has warned its own user.
  if (auto warning = client.warn ? std::nullopt : foreign_syntax_warning(wanted.topic))
    hooks_.note(warning->code, std::move(warning->text));
  registration->reports_losses = client.on_loss != nullptr;
  auto question = registration->question;
  // A buffer without backpressure drops events itself, so its subscription does the warning.
  const bool warns_of_drops = has_default_buffer(wanted.overflow, wanted.queue.has_value()) &&
                              (!buffer || buffer->has_backpressure());
  if (question) evaluate = evaluators_.for_registration(question, wanted.phase, client.warn);
  Lock lock(mutex_);
  if (closed_) return fail(Code::kClosed, "the node is closed");
  const auto id = machine_.add(std::move(*registration), hooks_.mono());
  if (!id) return id;
  runners_.emplace(
      *id, std::make_shared<Runner>(std::move(callback), std::move(evaluate), std::move(question), wanted.phase,
                                    std::move(buffer)));
  runners_.at(*id)->warns_of_drops = warns_of_drops;
  runners_.at(*id)->client = std::move(client);
  hears_jobs_.store(machine_.hears_jobs(), std::memory_order_relaxed);  // for the very next add
  leave(lock);
  return id;
}

void EventPlane::open_page(RegistrationId id) {
  Lock lock(mutex_);
  const auto at = runners_.find(id);
  if (at == runners_.end() || !std::exchange(at->second->awaits_page, false)) return;
  lock.unlock();
  hooks_.schedule(id);
}

void EventPlane::set_paused(RegistrationId id, bool is_paused) {
  Lock lock(mutex_);
  if (closed_) return;
  machine_.set_paused(id, is_paused, hooks_.mono());
  leave(lock);
}

void EventPlane::repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost) {
  Lock lock(mutex_);
  if (closed_) return;
  machine_.repeat_latest(id, lost, {hooks_.mono(), hooks_.wall()});
  leave(lock);
}

void EventPlane::drain(RegistrationId id) {
  Lock lock(mutex_);
  const auto at = runners_.find(id);
  if (at == runners_.end() || closed_) return;
  const auto buffer = at->second->buffer;
  machine_.intake().drain(id);
  leave(lock);
  if (buffer && buffer->stop_pausing()) resume(id);
}

std::optional<Note> EventPlane::first_drops(RegistrationId id, Runner& runner) {
  const auto* use = runner.warns_of_drops ? machine_.intake().use(id) : nullptr;
  if (use == nullptr || use->dropped == 0) return {};
  const auto* registration = machine_.intake().registrations().find(id);
  if (registration == nullptr) return {};
  runner.warns_of_drops = false;
  return overflow_warning(registration->pattern.text(), use->dropped);
}

void EventPlane::report_drops(RegistrationId id) {
  const Lock lock(mutex_);
  if (const auto at = runners_.find(id); at != runners_.end()) pass_drops(machine_.intake(), id, at->second->buffer.get());
}

void EventPlane::count_failure(RegistrationId id) {
  failed_.fetch_add(1, std::memory_order_relaxed);
  const Lock lock(mutex_);
  if (const auto at = runners_.find(id); at != runners_.end()) ++at->second->failed;
}

std::vector<RegistrationInfo> EventPlane::registrations() const {
  const Lock lock(mutex_);
  return list_registrations(SIZE_MAX);
}

std::vector<RegistrationInfo> EventPlane::list_registrations(std::size_t most) const {
  std::vector<RegistrationInfo> rows;
  for (const auto& [id, runner] : runners_) {
    if (rows.size() == most) break;
    const auto* registration = machine_.intake().registrations().find(id);
    const auto* use = machine_.intake().use(id);
    if (registration == nullptr || use == nullptr) continue;  // its last callbacks run
    if (registration->is_paused) continue;
    const auto ended = runner->ended.load(std::memory_order_relaxed);
    const auto declined = runner->declined.load(std::memory_order_relaxed);
    auto& row = rows.emplace_back(info_of(*registration));
    row.id = id;
    row.offered = use->offered;
    row.acted = ended - declined;
    row.failed = runner->failed.load(std::memory_order_relaxed);
    row.dropped = use->dropped + use->missed;
    row.left = use->left;
  }
  std::sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return rows;
}

bool EventPlane::remove_registration(RegistrationId id, bool wait) {
  std::shared_ptr<Runner> runner;  // ends after the lock, as what it holds may call the plane
  Lock lock(mutex_);
  const bool ended_by_close = ended_by_close_.erase(id) != 0;
  const auto at = runners_.find(id);
  if (at == runners_.end()) return ended_by_close;
  runner = at->second;
  runner->removed.store(true, std::memory_order_relaxed);
  runners_.erase(at);
  machine_.remove(id);
  leave(lock);
  lock.lock();
  if (!wait || !runner->running) return true;
  const Waiting waiting(runner.get());
  if (waiting.possible())
    wait_until(ended_, lock.native(), kNever,
               [&]() HEADRACE_REQUIRES(mutex_) { return !runner->running; });
  return true;
}

void EventPlane::set_idle(Runner& runner) {
  runner.running = false;
  std::erase(busy_, &runner);
}

bool EventPlane::idle() const {
  const Lock lock(mutex_);
  return machine_.idle();
}

std::vector<std::string> EventPlane::running() const {
  const Lock lock(mutex_);
  std::vector<std::string> events;
  for (const auto& [id, runner] : runners_) {
    const auto* registration = runner->running ? machine_.intake().registrations().find(id) : nullptr;
    if (registration != nullptr) events.push_back("an event at " + registration->pattern.text());
  }
  // Those that were removed meanwhile.
  if (events.size() < busy_.size()) events.resize(busy_.size(), "an event");
  return events;
}

void EventPlane::shut() {
  Lock lock(mutex_);
  shut_ = true;
  std::vector<std::pair<RegistrationId, std::shared_ptr<EventQueue>>> buffers;
  std::vector<RegistrationId> paged;
  for (const auto& [id, runner] : runners_) {
    if (runner->buffer) buffers.emplace_back(id, runner->buffer);
    if (runner->awaits_page) paged.push_back(id);
  }
  lock.unlock();
  for (const auto id : paged) open_page(id);
  // The close must not wait for a subscription that nobody reads.
  for (const auto& [id, buffer] : buffers) {
    if (buffer->stop_pausing()) resume(id);
  }
}

void EventPlane::close() {
  evaluators_.close();
  Lock lock(mutex_);
  closed_ = true;
  std::vector<std::shared_ptr<Runner>> over_now;  // what they hold ends here, without the lock
  for (auto& [id, runner] : runners_) {
    runner->removed.store(true, std::memory_order_relaxed);
    ended_by_close_.insert(id);
    if (!runner->running) over_now.push_back(std::move(runner));
  }
  std::erase_if(runners_, [](const auto& entry) { return !entry.second; });
  machine_.close({Code::kClosed, "the node is closed"});
  auto output = machine_.take_output(hooks_.mono());
  lock.unlock();
  room_.notify_all();
  back_->close();
  for (auto& [parcel, done, answers] : output.requests) done(std::move(answers));
  send_early_requests();
}

void EventPlane::run(RegistrationId id) {
  Lock lock(mutex_);
  const auto at = runners_.find(id);
  if (at == runners_.end() || closed_) return;
  const auto runner = at->second;
  runner->running = true;
  busy_.push_back(runner.get());
  const Running here(runner.get());
  const auto began = hooks_.mono();
  const auto until = began + kTurnTime;
  const auto before = runner->ended.load(std::memory_order_relaxed);
  bool more = true;
  auto last = began;
  for (unsigned i = 0; more && i < kTurnBatches; ++i) {
    auto batch = machine_.next_batch(id, last);
    if (!batch) {
      set_idle(*runner);
      ended_.notify_all();
      return leave(lock);
    }
    lock.unlock();
    const bool all = run_batch(*runner, *batch, until);
    if (all) batch->origin.hold.reset();  // the memory goes back without the lock
    lock.lock();
    const auto now = hooks_.mono();
    if (batch->origin.asked) runner->requests = {runner->requests[1], now - last};
    last = now;
    const auto ended = runner->ended.load(std::memory_order_relaxed) - before;
    runner->quick = now - began <= kQuick * ended;
    if (batch->origin.catches_up && runner->client.on_page_end && !shut_) runner->page_bytes += batch->charge;
    more = all && now < until && !runner->removed.load(std::memory_order_relaxed) &&
           runner->page_bytes < kPageBytes &&
           !(runner->buffer && runner->buffer->must_pause());
    pass_drops(machine_.intake(), id, runner->buffer.get());
    if (!all) {
      machine_.put_back(id, std::move(*batch));
    } else {
      machine_.finish(id, std::move(*batch));
    }
    if ((asleep_ && machine_.resumes()) || machine_.has_output()) {
      leave(lock);
      lock.lock();
    }
  }
  set_idle(*runner);
  if (runner->removed.load(std::memory_order_relaxed)) {
    ended_.notify_all();
    return leave(lock);
  }
  // Only a registration with a backlog gets here, so the others do not pay for the check.
  auto warning = first_drops(id, *runner);
  const bool ends_page = runner->awaits_page = runner->page_bytes >= kPageBytes && !shut_;
  if (runner->page_bytes >= kPageBytes) runner->page_bytes = 0;
  leave(lock);
  if (warning) hooks_.note(warning->code, std::move(warning->text));
  if (ends_page) return runner->client.on_page_end();
  if (!runner->buffer || !runner->buffer->pause()) hooks_.schedule(id);
}

// False if the turn is over before the batch is.
bool EventPlane::run_batch(Runner& runner, EventBatch& batch, MonoTime until) {
  static const ParamSet none;
  static const Headers no_headers;
  const auto& origin = batch.origin;
  const auto id_base = event_id(origin.node, origin.life, 0).high();
  const auto count = batch.events.size();
  const auto ended = runner.ended.load(std::memory_order_relaxed);
  std::uint64_t done = 0;
  while (batch.next < count) {
    // The first slow ones are noticed at once; quick ones do not pay for the clock each time.
    const bool look =
        done >= kCallbacksPerLook ? done % kCallbacksPerLook == 0 : std::has_single_bit(done);
    if (look && hooks_.mono() >= until) break;
    if (runner.removed.load(std::memory_order_relaxed)) break;
    if (runner.buffer && runner.buffer->must_pause()) break;
    const wire::EventMessage& event = batch.events[batch.next++];
    const auto id = EventId::from_halves(id_base, event.seq);
    const bool repeats = !event.extras.empty() && event.extras == runner.last_extras;
    Event plain{event.topic, none,       event.payload, origin.node,
                id,          event.time, event.seq,     repeats ? runner.last_headers : no_headers};
    // A view must not keep much more memory alive than it shows.
    const auto size = event.payload.size();
    if (size >= limits::kSharedPayloadBytes && 2 * size >= origin.bytes && origin.hold) {
      plain.payload_owner = &origin.hold;
    }
    const AlignedPayload aligned(plain);
    if (event.params.empty() && (repeats || event.extras.empty())) {
      run_plain(runner, plain);
    } else {
      run_callback(runner, plain, event, origin.asked);
    }
    runner.ended.store(ended + ++done, std::memory_order_relaxed);
  }
  let_go();
  delivered_.fetch_add(done, std::memory_order_relaxed);
  return batch.next == count || runner.removed.load(std::memory_order_relaxed);
}

inline void EventPlane::Runner::act(const Event& event, std::optional<bool> verdict) {
  const transport::ChildEndsHere forked;
  if (!evaluate || (verdict ? *verdict : evaluate(event)) == phase) return callback(event);
  declined.fetch_add(1, std::memory_order_relaxed);
}

// For an event with nothing to decode, which is no request either.
inline void EventPlane::run_plain(Runner& runner, const Event& event) {
  try {
    runner.act(event);
  } catch (...) {
    count(runner, event, Failure::caught());
  }
}

void EventPlane::run_callback(Runner& runner, const Event& event, const wire::EventMessage& sent,
                              const std::shared_ptr<Asked>& asked) {
  std::shared_ptr<Answering> answering;
  if (asked) answering = std::make_shared<Answering>(back_, asked);
  const auto failure = invoke(runner, event, sent, answering);
  if (answering) {
    let_go();  // a reply that another thread sends may be in the way
    if (!answering->deferred()) answering->finish(failure ? std::optional(failure->why) : std::nullopt);
  }
  if (failure) count(runner, event, *failure);
}

void EventPlane::count(Runner& runner, const Event& event, const Failure& failure) {
  failed_.fetch_add(1, std::memory_order_relaxed);
  runner.failed.fetch_add(1, std::memory_order_relaxed);
  if (failure.told) return;
  hooks_.note(LogCode::warning("event.callback_failed"),
              "the callback for an event at " + std::string(event.topic) +
              " failed: " + failure.why);
}

std::optional<EventPlane::Failure> EventPlane::invoke(Runner& runner, const Event& event,
                                                      const wire::EventMessage& sent,
                                                      const std::shared_ptr<Replier>& replier) {
  try {
    const auto params = decode_params(sent.params);
    if (!params) return Failure{params.error().message};
    wire::EventExtras extras;
    const bool repeats = !event.headers.empty();
    if (!sent.extras.empty() && !repeats) decode_extras(sent.extras, extras);
    auto headers = decode_headers(extras.headers);
    Event whole{event.topic, *params, event.payload, event.node, event.id, event.time, event.seq,
                repeats ? event.headers : headers, replier ? &replier : nullptr};
    whole.payload_owner = event.payload_owner;
    if (!headers.empty()) {
      const auto id = headers.extract(kDurableHeader);
      whole.durable = !id.empty();
      if (id) whole.id = EventId::parse(id.mapped()).value_or(event.id);
      whole.local = headers.erase(kLocalHeader) > 0;
    }
    runner.act(whole, runner.question ? runner.question->verdict_in(extras.verdicts) : std::nullopt);
    if (!repeats && !whole.durable && !whole.local && wire::has_only_headers(sent.extras)) {
      runner.last_extras = sent.extras;
      runner.last_headers = std::move(headers);
    }
    return {};
  } catch (...) {
    return Failure::caught();
  }
}

EventPlane::Failure EventPlane::Failure::caught() {
  try {
    throw;
  } catch (const AlreadyReported& error) {
    return {error.what(), true};
  } catch (const std::exception& error) {
    return {error.what()};
  } catch (...) {
    return {"an exception that is not a std::exception"};
  }
}

}  // namespace headrace::runtime
