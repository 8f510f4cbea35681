#include "nodes/client/node_search.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "core/wire/call.h"
#include "core/wire/kinds.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

constexpr Millis kSearchHeadStart{250};
// How long the other nodes may take to do better. The second time applies if a better node is
// known to exist.
constexpr Millis kLookForSet{250};
constexpr Millis kWaitForSet{2000};
constexpr Millis kSearchHelloAgain{1000};
// No call of a Connection gets this number, so a late second answer is ignored there.
constexpr std::uint64_t kSearchHello = std::uint64_t{1} << 62U;

Bytes hello_frame(const NodeSearch::Plan& plan) {
  call::Any hello(call::Hello{plan.user, plan.rule.set()});
  Bytes message;
  encode(message, kSearchHello, hello, false, [](BytesView) { return std::uint64_t{0}; });
  wire::FrameBuilder frame({});
  frame.append(message);
  return frame.take();
}

std::optional<Greeting> greeting_in(const transport::Frame& frame) {
  wire::FrameReader reader(frame.bytes());
  if (reader.head().version != wire::kProtocolVersion) return std::nullopt;
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    wire::AnswerMessage reply;
    if (in.u64() != wire::number(wire::Kind::kAnswer) || !decode(in, reply)) continue;
    if (reply.call != kSearchHello || reply.code != 0) continue;
    if (Greeting greeting; call::from_body(reply.body.inlined, {}, greeting)) return greeting;
  }
  return std::nullopt;
}

Error failure_of(const transport::ClientChannel& channel, const Error& error) {
  if (error.code != Code::kUnreachable || !channel.was_cut_off()) return error;
  return {Code::kFull, "closed the connection, as a node does at its limit of connections"};
}

// The channel's messages for these two codes give advice that suits only a single endpoint.
std::string reason_for_endpoint(const Error& failure) {
  if (failure.code == Code::kTimeout) return "no answer in time";
  if (failure.code == Code::kUnreachable) return "cannot connect";
  return failure.message;
}

}  // namespace

NodeSearch::NodeSearch(Plan plan, std::function<void()> on_end)
    : plan_(std::move(plan)),
      on_end_(std::move(on_end)),
      deadline_(end_of(plan_.timeout)),
      attempts_(plan_.nodes.size()) {
  for (std::size_t index = 0; index < attempts_.size(); ++index) {
    auto thread = transport::start_thread("hr-search", [this, index] { run(index); });
    if (thread) {
      attempts_[index].thread = std::move(*thread);
    } else {
      record(index, fail(thread.error()));
    }
  }
}

NodeSearch::~NodeSearch() {
  {
    const std::lock_guard lock(mutex_);
    over_ = true;
    for (const Attempt& attempt : attempts_) {
      if (attempt.channel) attempt.channel->wake();
    }
  }
  changed_.notify_all();
  for (Attempt& attempt : attempts_) {
    if (attempt.thread.joinable()) attempt.thread.join();
  }
}

std::optional<Result<NodeSearch::Found>> NodeSearch::take() {
  const std::lock_guard lock(mutex_);
  if (!over_) return std::nullopt;
  return found_ ? Result<Found>(std::move(*found_)) : Result<Found>(fail(summary()));
}

void NodeSearch::run(std::size_t index) {
  if (!wait_for_turn(index)) return;
  record(index, reach(index));
  wait_for_better();
}

// Returns false if the search is over.
bool NodeSearch::wait_for_turn(std::size_t index) {
  // Even the last node gets half of the timeout.
  const auto count = static_cast<Millis::rep>(attempts_.size());
  const auto head_start = std::min(kSearchHeadStart, plan_.timeout / (2 * count));
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, began_ + head_start * static_cast<Millis::rep>(index),
                      [&] { return over_ || found_ || ended_ >= index; });
  return !over_;
}

Result<Greeting> NodeSearch::reach(std::size_t index) {
  auto opened = transport::ClientChannel::open(plan_.nodes[index], {}, plan_.security);
  if (!opened) return fail(opened.error());
  Channel& channel = attempts_[index].channel;
  {
    const std::lock_guard lock(mutex_);
    channel = std::make_unique<transport::ClientChannel>(std::move(*opened));
  }
  const auto left = std::chrono::ceil<Millis>(deadline_ - Steady::now());
  if (auto there = channel->connect(left, [this] { return is_over(); }); !there) {
    return fail(failure_of(*channel, there.error()));
  }
  auto greeting = greet(*channel);
  if (!greeting || plan_.cluster.empty() || greeting->cluster == plan_.cluster) return greeting;
  return fail(Code::kForbidden, "the node belongs to cluster '" + greeting->cluster + "', not '" +
                                    plan_.cluster + "'");
}

Result<Greeting> NodeSearch::greet(transport::ClientChannel& channel) {
  auto ask_at = Steady::now();
  for (auto now = ask_at; now < deadline_ && !is_over(); now = Steady::now()) {
    if (now >= ask_at) {
      Bytes hello = hello_frame(plan_);
      static_cast<void>(channel.send(wire::Lane::kControl, hello, Millis{0}));  // It is repeated.
      ask_at = now + kSearchHelloAgain;
    }
    const auto frame = channel.recv(std::chrono::ceil<Millis>(std::min(ask_at, deadline_) - now));
    if (!frame) return fail(failure_of(channel, frame.error()));
    if (!*frame) continue;
    if (auto greeting = greeting_in(**frame)) return std::move(*greeting);
  }
  return fail(Code::kTimeout, "no answer to the hello");
}

void NodeSearch::record(std::size_t index, Result<Greeting> outcome) {
  {
    const std::lock_guard lock(mutex_);
    if (over_) return;
    const auto fit = [this](const Greeting& node) { return plan_.rule.fit(node); };
    if (!outcome) {
      attempts_[index].failure = outcome.error();
    } else if (!found_ || fit(*outcome) > fit(found_->greeting)) {
      const bool set_exists = outcome->outside_set || fit(*outcome) == OwnerRule::Fit::kRefused;
      settle_at_ = std::min(deadline_, Steady::now() + (set_exists ? kWaitForSet : kLookForSet));
      found_ = Found{plan_.nodes[index], std::move(attempts_[index].channel), std::move(*outcome)};
    }
    over_ = ++ended_ == attempts_.size() ||
            (found_ && fit(found_->greeting) == OwnerRule::Fit::kPreferred);
    changed_.notify_all();
    if (!over_) return;
  }
  on_end_();
}

void NodeSearch::wait_for_better() {
  {
    std::unique_lock lock(mutex_);
    if (!found_) return;
    while (!over_ && Steady::now() < settle_at_) changed_.wait_until(lock, settle_at_);
    if (std::exchange(over_, true)) return;
    changed_.notify_all();
  }
  on_end_();
}

bool NodeSearch::is_over() {
  const std::lock_guard lock(mutex_);
  return over_;
}

Error NodeSearch::summary() const {
  std::string reasons;
  bool all_refuse = true;
  for (std::size_t index = 0; index < attempts_.size(); ++index) {
    const auto& failure = attempts_[index].failure;
    if (!failure) continue;
    all_refuse = all_refuse && failure->code == Code::kForbidden;
    reasons += (reasons.empty() ? "" : ", ") + plan_.nodes[index].text() + " (" +
               reason_for_endpoint(*failure) + ")";
  }
  if (all_refuse) return {Code::kForbidden, "this client cannot use any of its nodes: " + reasons};
  return {Code::kUnreachable, "no node can be reached: " + reasons +
                                  "; check the addresses, and that one of the nodes is running"};
}

}  // namespace headrace::client
