#include "nodes/client/connection.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <future>

#include "core/base/check.h"
#include "core/router/add_parts.h"
#include "core/wire/kinds.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "nodes/control/on_stop.h"
#include "nodes/threads/interrupt.h"

namespace headrace::client {
namespace {

constexpr Millis kForgotten{3000};  // silent for so long, the node may have dropped subscriptions
constexpr std::size_t kAddsInCall = 128;
constexpr std::size_t kBlobs = 64;
constexpr std::size_t kBlobBytes = limits::kEventPayloadBytes + 4 * limits::kJobPayloadBytes;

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

Result<void> check_supported(const Greeting& node, const call::Any& call) {
  const ProtocolLevel level = node.level();
  if (!supports(level, Feature::kQueues) && call::needs_queues(call))
    return fail(call::has_no_queues(node.name, call));
  if (const auto* need = call::need_of(call); need != nullptr && !supports(level, need->feature))
    return fail(call::needs_upgrade(node.name, level, *need));
  if (!supports(level, Feature::kRevocations) && std::holds_alternative<call::Revoke>(call)) {
    return fail(Code::kInvalid, "node " + node.name +
                                    " runs release 0.1 or 0.2, which has no revocations; connect "
                                    "to a node that has a credential");
  }
  return {};
}

}  // namespace

Connection::Connection(Dialing dialing, transport::Security security)
    : dialing_(std::move(dialing)),
      security_(std::move(security)),
      user_(user_at_host()),
      id_half_(random_number()),
      blobs_(kBlobs, kBlobBytes),
      lanes_{wire::FrameBuilder({}), wire::FrameBuilder({})},
      joining_{call::AddJoiner(kAddsInCall)},
      last_job_(first_job_number()) {}

Connection::~Connection() {
  close();
  if (!is_ours()) static_cast<void>(search_.release());  // Its threads are the parent's.
}

void Connection::drain(MonoTime deadline) {
  if (!is_ours()) return;
  const auto is_awaited = [this](const auto& one) {
    const call::Any& call = one.second.request.call;
    const auto* event = std::get_if<call::Publish>(&call);
    const bool matters = event != nullptr ? event->answers == call::Publish::Answers::kNone : call::changes(call);
    return matters && (online_ || !one.second.sent);
  };
  std::unique_lock lock(mutex_);
  end_joining();  // The client's thread is about to send these adds anyway.
  runtime::wait_until(drained_, lock, deadline, [&] { return std::ranges::none_of(pending_, is_awaited); });
}

void Connection::close(MonoTime callbacks_deadline) {
  if (is_ours()) {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  room_.notify_all();
  if (!thread_.joinable()) return;
  if (is_ours()) channel_.wake();
  thread_.join();
  if (is_ours()) callbacks_->finish(callbacks_deadline);
}

bool Connection::is_online() {
  const std::lock_guard lock(mutex_);
  return online_;
}

// Made here, and the same for all repetitions: so that they are known as such.
void Connection::give_ids(call::Any& call) {
  const auto next = [this] { return JobId::from_halves(id_half_, ++last_job_); };
  if (auto* add = std::get_if<call::AddJobs>(&call)) {
    for (auto& job : add->jobs) {
      if (!job.id) job.id = next();
    }
  } else if (auto* change = std::get_if<call::ChangeSetting>(&call)) {
    change->change = wire::ChangeId::from_raw(next().raw());
  } else if (auto* queue = std::get_if<call::ChangeQueue>(&call)) {
    queue->change = wire::ChangeId::from_raw(next().raw());
  } else if (auto* keep = std::get_if<call::KeepRegistration>(&call)) {
    keep->request = wire::RequestId::from_raw(next().raw());
  }
}

bool Connection::has_room(std::size_t bytes) const {
  return unanswered() == 0 || (unanswered() < limits::kClientCalls &&
                               pending_bytes_ + joining_.bytes + bytes <= limits::kClientCallBytes);
}

Error Connection::no_room() const {
  return {Code::kFull, "the node at " + node().text() +
                           " has answered none of the calls in progress in the time given: try again later"};
}

Result<void> Connection::call(Request request) {
  const auto deadline = request.deadline;
  request.joins = true;
  const auto number = begin(std::move(request), deadline);
  if (!number) return fail(number.error());
  return *number != 0 ? Result<void>() : fail(no_room());
}

Result<std::uint64_t> Connection::begin(Request request, Steady::time_point room_deadline) {
  if (!is_ours()) return fail(parents());
  if (const auto* add = std::get_if<call::AddJobs>(&request.call); add != nullptr && needs_parts(*add)) {
    return fail(Code::kInvalid,
                "the batch is too large for a client: the limit is 2 MiB plus eight large "
                "payloads; add fewer jobs per call, or add them through a Node");
  }
  const auto bytes = call::bytes_of(request.call);
  std::uint64_t number = 0;
  {
    std::unique_lock lock(mutex_);
    const auto free = [&] { return closing_ || has_room(bytes); };
    if (!free()) {
      // wait_until(max) would overflow inside.
      const auto until = to_mono(std::min(room_deadline, end_of(kLongestTimeout)));
      if (until <= runtime::mono_now() || !runtime::wait_until(room_, lock, until, free)) return 0;
    }
    if (closing_) return fail(Code::kClosed, "the client is closed");
    if (online_) {
      if (auto served = check_supported(hello_, request.call); !served) return fail(served.error());
    }
    if (may_join(request)) {
      if (!join(request, bytes)) return kJoined;
      number = kJoined;
    } else {
      end_joining();
      number = ++last_call_;
      give_ids(request.call);
      open_call(number, {std::move(request), bytes});
      if (adds_.has(number)) {
        send_adds();
      } else if (online_) {
        send(number, pending_.at(number));
      }
    }
  }
  channel_.wake();
  return number;
}

void Connection::open_call(std::uint64_t number, Pending pending) {
  pending_bytes_ += pending.bytes;
  waits_ += pending.request.in_rounds ? 1 : 0;
  Pending& open = pending_.emplace(number, std::move(pending)).first->second;
  set_due(number, open, Steady::now() + kRepeat + open.request.patience);
  if (call::follows_of(open.request.call) != nullptr) adds_.open(number, open.request.call, open.sent);
}

void Connection::set_due(std::uint64_t number, Pending& pending, Steady::time_point due) {
  pending.due = std::min(pending.request.deadline, due);
  due_.emplace(pending.due, number);
}

Result<bool> Connection::start(Request request, Then<Answer> done, Steady::time_point room_deadline,
                               const std::stop_token& given_up) {
  if (!is_ours()) return fail(parents());
  if (auto started = callbacks_->start(); !started) return fail(started.error());
  const auto on_stop = std::make_shared<control::OnStop>();
  request.done = [callbacks = callbacks_, on_stop, done = std::move(done)](Result<Answer> answer) {
    callbacks->push([done, answer = std::move(answer)]() mutable { done(std::move(answer)); });
  };
  request.joins = !given_up.stop_possible();
  const auto number = begin(std::move(request), room_deadline);
  if (!number) return fail(number.error());
  if (*number != 0 && given_up.stop_possible()) {
    on_stop->watch(given_up, [weak = weak_from_this(), begun = *number] {
      if (const auto self = weak.lock()) self->forget(begun);
    });
  }
  return *number != 0;
}

void Connection::forget(std::uint64_t number) {
  if (!is_ours()) return;
  std::optional<Pending> forgotten;  // Its callback is destroyed without the lock.
  {
    const std::lock_guard lock(mutex_);
    const auto at = pending_.find(number);
    if (at == pending_.end()) return;
    forgotten = remove(at);
    end_wait_at_node(number, *forgotten);
  }
  room_.notify_one();
  channel_.wake();
}

Result<bool> Connection::try_ask(call::Any call, Millis timeout, Then<Answer> done) {
  return start({std::move(call), answered_by(timeout)}, std::move(done), {}, {});
}

Result<Answer> Connection::ask(Request request) {
  // Shared, because an interrupted caller does not wait for the callback.
  const auto promise = std::make_shared<std::promise<Result<Answer>>>();
  auto answer = promise->get_future();
  request.done = [promise](Result<Answer> given) { promise->set_value(std::move(given)); };
  const auto deadline = request.deadline;
  const bool changes = call::changes(request.call);
  const auto number = begin(std::move(request), deadline);
  if (!number) return fail(number.error());
  if (*number == 0) return fail(no_room());
  if (runtime::wait_for(answer)) return answer.get();
  forget(*number);
  return fail(changes ? Code::kOutcomeUnknown : Code::kTimeout, "the wait was interrupted");
}

Result<Answer> Connection::ask(call::Any call, Millis timeout) {
  return ask(Request{std::move(call), answered_by(timeout)});
}

std::uint64_t Connection::new_subscription() {
  const std::lock_guard lock(mutex_);
  return ++last_subscription_;
}

Result<std::shared_ptr<EventQueue>> Connection::subscribe(std::uint64_t number,
                                                          Wanted wanted,
                                                          Steady::time_point deadline) {
  if (!is_ours()) return fail(parents());
  auto queue =
      std::make_shared<EventQueue>(wanted.overflow, wanted.queue.value_or(0));
  {
    const std::lock_guard lock(mutex_);
    subscriptions_.emplace(number, Subscribed{wanted, queue});
  }
  const auto answer = ask(Request{call::Subscribe{number, std::move(wanted)}, deadline});
  if (answer) return queue;
  unsubscribe(number);
  return fail(answer.error());
}

void Connection::unsubscribe(std::uint64_t number) {
  if (!is_ours()) return;
  {
    const std::lock_guard lock(mutex_);
    if (subscriptions_.erase(number) == 0) return;
  }
  // In vain, if the client closes, or the node does not answer: then it finds out by itself.
  static_cast<void>(begin({call::Unsubscribe{number}, Steady::now() + kRepeat, {}, [](const Result<Answer>&) {}}, {}));
}

void Connection::send(std::uint64_t number, Pending& pending) {
  if (is_held(pending)) return;
  const bool sent_before = std::exchange(pending.sent, true);
  if (!sent_before) pending.owner = hello_.owner;
  // A paused node may pass an add on to the owner long after another node has passed on its repeat.
  // So the owner must look for the IDs even at the first try.
  const bool may_come_late =
      has_fallbacks() && hello_.owner != hello_.id && call::adds(pending.request.call);
  pending.lane = send(number, pending.request.call, sent_before || may_come_late);
}

wire::Lane Connection::send(std::uint64_t number, call::Any& call, bool repeat) {
  scratch_.clear();
  encode(scratch_, number, call, repeat, [this](BytesView payload) {
    auto& out = lane(wire::Lane::kData);
    wire::cut_blob(++last_blob_, payload, limits::kChunkBytes, [&out](const Bytes& piece) { out.append(piece); });
    return last_blob_;
  });
  const auto which = lane_of(call, scratch_);
  lane(which).append(scratch_);
  return which;
}

void Connection::send_adds() {
  if (!online_ || adds_.empty() || holds_work()) return;
  const auto now = to_mono(Steady::now());
  while (const auto next = adds_.next(now)) {
    Pending& pending = pending_.at(next->number);
    *call::follows_of(pending.request.call) = next->follows;
    send(next->number, pending);
  }
}

void Connection::send_subscription(std::uint64_t number, const Subscribed& subscribed) {
  call::Any call(call::Subscribe{number, subscribed.wanted});
  send(++last_call_, call);
}

void Connection::say_hello(Steady::time_point now) {
  hello_at_ = now;
  hello_call_ = ++last_call_;
  if (!unheard_since_) unheard_since_ = now;
  auto& control = lane(wire::Lane::kControl);
  const auto head = control.head();
  control.set_head({});  // to whoever is there
  call::Any hello(call::Hello{user_, rule_.set()});
  send(hello_call_, hello);
  control.set_head(head);
}

void Connection::say_alive(Steady::time_point now) {
  const bool forgotten = now - alive_at_ > kForgotten;
  alive_at_ = now;
  if (pending_.empty() && subscriptions_.empty()) return;
  scratch_.clear();
  encode(scratch_, wire::ClientAlive{});
  lane(wire::Lane::kControl).append(scratch_);
  if (!forgotten) return;
  for (const auto& [number, subscribed] : subscriptions_) send_subscription(number, subscribed);
}

Connection::Pending Connection::remove(std::unordered_map<std::uint64_t, Pending>::iterator at) {
  Pending pending = std::move(at->second);
  pending_bytes_ -= pending.bytes;
  if (pending.adders) joined_adds_ -= pending.adders->size() - 1;
  adds_.give_up(at->first);
  waits_ -= pending.request.in_rounds ? 1 : 0;
  pending_.erase(at);
  drained_.notify_all();
  return pending;
}

}  // namespace headrace::client
