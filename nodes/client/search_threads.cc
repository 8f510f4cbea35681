#include "nodes/client/search_threads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/client/open_call.h"
#include "nodes/threads/clock.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

Error failure_of(const transport::ClientChannel& channel, const Error& error) {
  if (error.code != Code::kUnreachable || !channel.was_cut_off()) return error;
  return {Code::kFull, "closed the connection, as a node does at its limit of connections"};
}

}  // namespace

SearchThreads::SearchThreads(SearchPlan plan, std::vector<transport::Endpoint> nodes,
                             transport::Security security, bool extends_timeout,
                             std::function<void()> on_end)
    : nodes_(std::move(nodes)),
      security_(std::move(security)),
      extends_timeout_(extends_timeout),
      on_end_(std::move(on_end)),
      search_(runtime::mono_now(), std::move(plan)),
      channels_(nodes_.size()) {
  for (std::size_t attempt = 0; attempt < search_.plan().order.size(); ++attempt) {
    auto thread = transport::start_thread("hr-search", [this, attempt] { run(attempt); });
    if (thread) {
      threads_.push_back(std::move(*thread));
    } else {
      record(attempt, fail(thread.error()));
    }
  }
}

SearchThreads::~SearchThreads() {
  {
    const std::lock_guard lock(mutex_);
    search_.cancel();
    for (const Channel& channel : channels_) {
      if (channel) channel->wake();
    }
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

std::optional<Result<FoundNode>> SearchThreads::take(Channel& channel) {
  const std::lock_guard lock(mutex_);
  if (!search_.is_over()) return std::nullopt;
  auto found = search_.result();
  if (found) channel = std::move(channels_[found->endpoint]);
  return found;
}

void SearchThreads::run(std::size_t attempt) {
  if (!wait_for_turn(attempt)) return;
  record(attempt, reach(search_.plan().order[attempt]));
  wait_for_better();
}

// Returns false if the search is over.
bool SearchThreads::wait_for_turn(std::size_t attempt) {
  std::unique_lock lock(mutex_);
  while (!search_.is_over() && runtime::mono_now() < search_.start_of(attempt))
    changed_.wait_until(lock, runtime::steady(search_.start_of(attempt)));
  return !search_.is_over();
}

Result<Greeting> SearchThreads::reach(std::size_t endpoint) {
  auto opened = transport::ClientChannel::open(nodes_[endpoint], {}, security_);
  if (!opened) return fail(opened.error());
  Channel& channel = channels_[endpoint];
  {
    const std::lock_guard lock(mutex_);
    channel = std::make_unique<transport::ClientChannel>(std::move(*opened));
  }
  const auto left = std::chrono::ceil<Millis>(search_.deadline() - runtime::mono_now());
  if (auto there = channel->connect(
          left, [this] { return is_over(); }, extends_timeout_);
      !there) {
    return fail(failure_of(*channel, there.error()));
  }
  return greet(*channel);
}

Result<Greeting> SearchThreads::greet(transport::ClientChannel& channel) {
  const auto deadline = search_.deadline() + (extends_timeout_ ? channel.extra_time() : Nanos{0});
  auto ask_at = runtime::mono_now();
  for (auto now = ask_at; now < deadline && !is_over(); now = runtime::mono_now()) {
    if (now >= ask_at) {
      Bytes hello = search_.hello_frame();
      static_cast<void>(channel.send(wire::Lane::kControl, hello, Millis{0}));  // It is repeated.
      ask_at = now + kRepeatEvery;
    }
    const auto frame = channel.recv(std::chrono::ceil<Millis>(std::min(ask_at, deadline) - now));
    if (!frame) return fail(failure_of(channel, frame.error()));
    if (!*frame) continue;
    if (auto greeting = NodeSearch::greeting_in((*frame)->bytes())) return std::move(*greeting);
  }
  return fail(Code::kTimeout, "no answer to the hello");
}

void SearchThreads::record(std::size_t attempt, Result<Greeting> outcome) {
  {
    const std::lock_guard lock(mutex_);
    if (search_.is_over()) return;
    search_.record(runtime::mono_now(), attempt, std::move(outcome));
    changed_.notify_all();
    if (!search_.is_over()) return;
  }
  on_end_();
}

void SearchThreads::wait_for_better() {
  {
    std::unique_lock lock(mutex_);
    if (search_.settle_at() == kNever) return;
    while (!search_.is_over() && runtime::mono_now() < search_.settle_at())
      changed_.wait_until(lock, runtime::steady(search_.settle_at()));
    if (search_.is_over()) return;
    search_.tick(runtime::mono_now());
    changed_.notify_all();
  }
  on_end_();
}

bool SearchThreads::is_over() {
  const std::lock_guard lock(mutex_);
  return search_.is_over();
}

}  // namespace headrace::client
