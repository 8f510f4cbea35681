#include "nodes/client/connection.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <future>

#include "core/base/check.h"
#include "core/base/reason.h"
#include "core/call/large_add.h"
#include "core/router/add_parts.h"
#include "core/topic/foreign_syntax.h"
#include "nodes/control/on_stop.h"
#include "nodes/threads/interrupt.h"

namespace headrace::client {
namespace {

std::uint64_t random_number() {
  std::uint64_t number = 0;
  HEADRACE_CHECK(getrandom(&number, sizeof(number), 0) == sizeof(number));
  return number;
}

// The number never wraps around, and never looks like one of the small numbers of an owner's own IDs.
std::uint64_t first_job_number() { return random_number() >> 2U | std::uint64_t{1} << 62U; }

// "alice@birch". The environment names the user, because a lookup might wait for a directory server.
std::string user_at_host() {
  std::string user = ::getuid() == 0 ? "root" : "uid" + std::to_string(::getuid());
  for (const char* variable : {"LOGNAME", "USER", "SUDO_USER"}) {
    if (const char* name = std::getenv(variable); name != nullptr && *name != '\0') user = name;
  }
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  return user + '@' + host.data();
}

Error parents() {
  return {Code::kClosed,
          "this client belongs to the parent process; connect again in a forked child"};
}

SessionOptions session_options(const Dialing& dialing) {
  std::vector<std::string> endpoints;
  for (const auto& node : dialing.nodes) endpoints.push_back(node.text());
  return {std::move(endpoints), dialing.cluster, dialing.owner, user_at_host(),
          std::min(dialing.timeout, kLongestTimeout),
          JobId::from_halves(random_number(), first_job_number()), random_number()};
}

}  // namespace

Connection::Connection(Dialing dialing, transport::Security security)
    : dialing_(std::move(dialing)),
      security_(std::move(security)),
      session_(session_options(dialing_)) {
  if (dialing_.revocations) session_.set_revocations(dialing_.revocations->digest());
}

Connection::~Connection() {
  close();
  if (!is_ours()) static_cast<void>(search_.release());  // Its threads are the parent's.
}

void Connection::drain(MonoTime deadline) {
  if (!is_ours()) return;
  const auto is_awaited = [this](const OpenCall& open) {
    const call::Any& call = open.request.call;
    const auto* event = std::get_if<call::Publish>(&call);
    const bool matters = event != nullptr ? event->answers == call::Publish::Answers::kNone : call::changes(call);
    return matters && (session_.node().online || !open.sent);
  };
  std::unique_lock lock(mutex_);
  session_.close_batch(runtime::mono_now());  // The client's thread is about to send these adds anyway.
  runtime::wait_until(calls_changed_, lock, deadline, [&] { return !session_.calls().any_of(is_awaited); });
  const bool abandons = runtime::mono_now() < session_.sent_at() + kRepeatEvery && session_.calls().any_of(is_awaited);
  lock.unlock();
  if (!abandons) return;
  std::fputs("headrace: warning: the client closes while it is still sending jobs or events, which may be "
             "lost; wait for their futures, or give close() a longer drain time\n", stderr);
}

void Connection::close(MonoTime callbacks_deadline) {
  if (is_ours()) {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  calls_changed_.notify_all();
  if (!thread_.joinable()) return;
  if (is_ours()) channel_.wake();
  thread_.join();
  if (is_ours()) callbacks_->finish(callbacks_deadline);
}

bool Connection::is_online() {
  const std::lock_guard lock(mutex_);
  return session_.node().online;
}

MonoTime Connection::sent_at() {
  const std::lock_guard lock(mutex_);
  return session_.sent_at();
}

Error Connection::no_room() const {
  return {Code::kFull, "the node at " + node().text() +
                           " has answered none of the calls in progress in the time given: try again later"};
}

Result<void> Connection::call(Request request) {
  // Only the client's thread makes room, so a callback on that thread must not wait.
  const auto deadline = thread_id_.load() == std::this_thread::get_id() ? MonoTime{} : request.deadline.at();
  request.joins = true;
  const auto begun = begin(std::move(request), deadline);
  if (!begun) return fail(begun.error());
  return *begun ? Result<void>() : fail(no_room());
}

Result<std::optional<Begun>> Connection::begin(Request request, MonoTime room_deadline) {
  if (!is_ours()) return fail(parents());
  if (const auto* add = std::get_if<call::AddJobs>(&request.call); add != nullptr && needs_parts(*add)) {
    if (auto fits = call::check_client_batch(*add); !fits) return fail(fits.error());
    request.is_large_add = true;
  }
  const auto bytes = call::bytes_of(request.call);
  std::unique_lock lock(mutex_);
  const auto free = [&] { return closing_ || session_.has_room(bytes); };
  Deadline room = room_deadline == request.deadline.at() ? request.deadline : room_deadline;
  while (!free()) {
    if (session_.sent_at() != MonoTime{}) room.on_progress(session_.sent_at());
    // wait_until(max) would overflow inside.
    const auto until = std::min(room.at(), end_of(kLongestTimeout));
    if (until <= runtime::mono_now()) return std::nullopt;
    if (!runtime::wait_until(calls_changed_, lock, until, free) && runtime::mono_now() < until)
      return std::nullopt;  // The wait was interrupted.
  }
  if (closing_) return fail(Code::kClosed, "the client is closed");
  const auto begun = session_.begin(runtime::mono_now(), std::move(request), bytes);
  lock.unlock();
  if (!begun) return fail(begun.error());
  if (begun->needs_tick) channel_.wake();
  return *begun;
}

Result<bool> Connection::start(Request request, Then<Answer> done, MonoTime room_deadline,
                               const std::stop_token& given_up) {
  if (!is_ours()) return fail(parents());
  if (auto started = callbacks_->start(); !started) return fail(started.error());
  request.done = [callbacks = callbacks_, done = std::move(done)](Result<Answer> answer) mutable {
    callbacks->push([done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
  };
  request.joins = !given_up.stop_possible();
  return begin_stoppable(std::move(request), room_deadline, given_up);
}

Result<bool> Connection::begin_stoppable(Request request, MonoTime room_deadline, const std::stop_token& given_up) {
  const auto on_stop = given_up.stop_possible() ? std::make_shared<control::OnStop>() : nullptr;
  if (on_stop) request.done = [on_stop, done = std::move(request.done)](Result<Answer> answer) { done(std::move(answer)); };
  const auto begun = begin(std::move(request), room_deadline);
  if (!begun) return fail(begun.error());
  if (*begun && on_stop) {
    on_stop->watch(given_up, [weak = weak_from_this(), number = (*begun)->number] {
      if (const auto self = weak.lock()) self->forget(number);
    });
  }
  return begun->has_value();
}

void Connection::forget(std::uint64_t number) {
  if (!is_ours()) return;
  std::optional<OpenCall> forgotten;  // Its callback is destroyed without the lock.
  {
    const std::lock_guard lock(mutex_);
    forgotten = session_.cancel(number);
    // This runs no code of the program. The lock keeps close() from ending the CallbackThread first.
    if (forgotten) forgotten->request.done(fail(control::cancelled_wait()));
  }
  if (!forgotten) return;
  calls_changed_.notify_all();
  channel_.wake();
}

Result<void> Connection::begin_ask(call::Any call, Deadline deadline, MonoTime room_deadline,
                                   Then<Answer> done, const std::stop_token& given_up) {
  const auto begun = begin_stoppable({std::move(call), deadline, {}, std::move(done)}, room_deadline, given_up);
  if (!begun) return fail(begun.error());
  return *begun ? Result<void>() : fail(no_room());
}

Result<bool> Connection::try_ask(call::Any call, Deadline deadline, Then<Answer> done) {
  return start({std::move(call), deadline}, std::move(done), {}, {});
}

Result<Answer> Connection::ask(Request request) {
  // Shared, because an interrupted caller does not wait for the callback.
  const auto promise = std::make_shared<std::promise<Result<Answer>>>();
  auto answer = promise->get_future();
  request.done = [promise](Result<Answer> given) { promise->set_value(std::move(given)); };
  const auto deadline = request.deadline.at();
  const bool changes = call::changes(request.call);
  const auto begun = begin(std::move(request), deadline);
  if (!begun) return fail(begun.error());
  if (!*begun) return fail(no_room());
  if (runtime::wait_for(answer)) return answer.get();
  forget((*begun)->number);
  return fail(changes ? Code::kOutcomeUnknown : Code::kTimeout, "the wait was interrupted");
}

void Connection::warn(LogCode code, const std::string& text) {
  const std::size_t hash = std::hash<std::string>{}(text);
  if (last_warning_.exchange(hash) == hash) return;
  if (const auto log = log_.load(); log == nullptr || !log(code, text))
    std::fputs(("headrace: warning: " + text + '\n').c_str(), stderr);
}

Result<Answer> Connection::ask(call::Any call, Deadline deadline) {
  return ask(Request{std::move(call), deadline});
}

Result<std::shared_ptr<EventQueue>> Connection::subscribe(std::uint64_t number,
                                                          Wanted wanted,
                                                          Deadline deadline) {
  if (!is_ours()) return fail(parents());
  if (const auto warning = foreign_syntax_warning(wanted.topic))
    warn(warning->code, warning->text);
  auto queue =
      std::make_shared<EventQueue>(wanted.overflow, wanted.queue.value_or(0));
  if (wanted.latest) {
    queue->watch_losses([weak = weak_from_this(), number](const std::vector<LostEvent>& lost) {
      const auto self = weak.lock();
      if (!self) return;
      const std::lock_guard lock(self->mutex_);
      self->session_.on_lost(number, lost);
    });
  }
  call::Subscribe call;
  {
    const std::lock_guard lock(mutex_);
    queues_.emplace(number, queue);
    if (wanted.count) events_left_[number] = *wanted.count;
    call = session_.remember_subscription(number, std::move(wanted));
  }
  const auto answer = ask(std::move(call), deadline);
  if (!answer) {
    unsubscribe(number);
    return fail(answer.error());
  }
  const std::lock_guard lock(mutex_);
  session_.on_subscribed(number);
  return queue;
}

void Connection::unsubscribe(std::uint64_t number) {
  if (!is_ours()) return;
  {
    const std::lock_guard lock(mutex_);
    events_left_.erase(number);
    if (queues_.erase(number) == 0) return;
    session_.forget_subscription(number);
  }
  // In vain, if the client closes, or the node does not answer: then it finds out by itself.
  static_cast<void>(begin({call::Unsubscribe{number}, end_of(kRepeatEvery), {}, [](const Result<Answer>&) {}}, {}));
}

}  // namespace headrace::client
