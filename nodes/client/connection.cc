#include "nodes/client/connection.h"

#include <sys/random.h>

#include <algorithm>
#include <future>

#include "core/base/check.h"
#include "core/wire/kinds.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "transport/thread.h"

namespace headrace::client {
namespace {

constexpr Millis kForgotten{3000};  // silent for so long, the node may have dropped subscriptions
constexpr std::size_t kBlobs = 64;
constexpr std::size_t kBlobBytes = limits::kEventPayloadBytes + 4 * limits::kJobPayloadBytes;

std::uint64_t random_number() {
  std::uint64_t number = 0;
  HEADRACE_CHECK(getrandom(&number, sizeof(number), 0) == sizeof(number));
  return number;
}

std::string nobody_at(const transport::Endpoint& node) {
  return "no answer from " + node.text() +
         ": is a node running there? Start one with `headrace node --listen " + node.text() +
         "`, or name another node with --node";
}

Error parents() {
  return {Code::kClosed,
          "this client belongs to the parent process; connect again in a forked child"};
}

}  // namespace

Connection::Connection(transport::ClientChannel channel, transport::Endpoint node)
    : channel_(std::move(channel)),
      node_(std::move(node)),
      id_half_(random_number()),
      blobs_(kBlobs, kBlobBytes),
      lanes_{wire::FrameBuilder({}), wire::FrameBuilder({})},
      last_job_(random_number()) {}

Connection::~Connection() { close(); }

Result<std::shared_ptr<Connection>> Connection::open(const transport::Endpoint& node,
                                                     transport::Security security,
                                                     const std::string& cluster, Millis timeout) {
  const auto deadline = Steady::now() + timeout;
  auto channel = transport::ClientChannel::open(node, {}, std::move(security));
  if (!channel) return fail(channel.error());
  if (const auto there = channel->connect(timeout); !there) {
    const auto code = there.error().code;
    if (code == Code::kForbidden) return fail(there.error());
    const bool has_cause = code == Code::kNotFound || code == Code::kProtocol;
    return fail(Code::kUnreachable, has_cause ? there.error().message : nobody_at(node));
  }
  std::shared_ptr<Connection> connection(new Connection(std::move(*channel), node));
  if (auto greeted = connection->greet(cluster, deadline); !greeted) return fail(greeted.error());
  auto thread = transport::start_thread("hr-client", [raw = connection.get()] { raw->run(); });
  if (!thread) return fail(thread.error());
  connection->thread_ = std::move(*thread);
  return connection;
}

// The first hello, before there is a thread.
Result<void> Connection::greet(const std::string& cluster, Steady::time_point deadline) {
  while (!online_) {
    const auto now = Steady::now();
    if (now >= deadline) return fail(Code::kUnreachable, nobody_at(node_));
    if (now - hello_at_ >= kRepeat) say_hello(now);
    flush();
    const auto left = std::chrono::ceil<Millis>(std::min(deadline, hello_at_ + kRepeat) - now);
    auto frame = channel_.recv(left);
    if (!frame) return fail(Code::kUnreachable, nobody_at(node_));
    if (*frame) take(**frame);
  }
  first_ = hello_;
  if (!cluster.empty() && cluster != first_.cluster) {
    return fail(Code::kForbidden,
                "the node at " + node_.text() + " belongs to cluster '" + first_.cluster +
                    "', not '" + cluster +
                    "'; change the cluster name, or connect to another node");
  }
  return {};
}

void Connection::close() {
  if (is_ours()) {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  room_.notify_all();
  if (!thread_.joinable()) return;
  channel_.wake();
  thread_.join();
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
  return pending_.empty() ||
         (pending_.size() < limits::kClientCalls && pending_bytes_ + bytes <= limits::kClientCallBytes);
}

Result<void> Connection::call(Request request) {
  if (!is_ours()) return fail(parents());
  const auto bytes = call::bytes_of(request.call);
  {
    std::unique_lock lock(mutex_);
    const auto free = [&] { return closing_ || has_room(bytes); };
    // wait_until(max) would overflow inside.
    const auto until = std::min(request.deadline, Steady::now() + std::chrono::hours(24 * 365));
    if (!room_.wait_until(lock, until, free)) {
      return fail(Code::kFull, "the node at " + node_.text() + " has answered none of " +
                                   std::to_string(pending_.size()) +
                                   " calls in the time given: try again later");
    }
    if (closing_) return fail(Code::kClosed, "the client is closed");
    if (online_ && !hello_.has_queues && call::needs_queues(request.call)) {
      return fail(call::has_no_queues(hello_.name, request.call));
    }
    if (online_ && !hello_.has_metrics && std::holds_alternative<call::ReadMetrics>(request.call)) {
      return fail(call::has_no_metrics(hello_.name));
    }
    if (online_ && !hello_.has_security && std::holds_alternative<call::Revoke>(request.call)) {
      return fail(Code::kInvalid, "node " + hello_.name +
                                      " runs release 0.1 or 0.2, which has no revocations; connect "
                                      "to a node that has a credential");
    }
    const auto number = ++last_call_;
    pending_bytes_ += bytes;
    due_.emplace(std::min(request.deadline, Steady::now() + kRepeat + request.patience), number);
    auto& pending = pending_.emplace(number, Pending{std::move(request), bytes}).first->second;
    give_ids(pending.request.call);
    if (call::follows_of(pending.request.call) != nullptr) {
      adds_.open(number, pending.request.call);
      send_adds();
    } else if (online_) {
      send(number, pending);
    }
  }
  channel_.wake();
  return {};
}

Result<Answer> Connection::ask(Request request) {
  std::promise<Result<Answer>> promise;
  auto answer = promise.get_future();
  request.done = [&promise](Result<Answer> given) { promise.set_value(std::move(given)); };
  if (auto called = call(std::move(request)); !called) return fail(called.error());
  return answer.get();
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
  static_cast<void>(call(Request{call::Unsubscribe{number}, Steady::now() + kRepeat, {}, [](const Result<Answer>&) {}}));
}

void Connection::send(std::uint64_t number, Pending& pending) {
  pending.lane = send(number, pending.request.call, std::exchange(pending.sent, true));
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
  if (!online_ || adds_.empty()) return;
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
  auto& control = lane(wire::Lane::kControl);
  const auto head = control.head();
  control.set_head({});  // to whoever is there
  call::Any hello(call::Hello{});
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
  adds_.give_up(at->first);
  pending_.erase(at);
  return pending;
}

}  // namespace headrace::client
