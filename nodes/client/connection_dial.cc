// How a Connection reaches its node: at once in open(), or on demand on the client's thread.
#include <algorithm>
#include <thread>
#include <utility>

#include "core/base/words.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

constexpr unsigned kTriesAfterCutOff = 3;
constexpr Millis kPauseAfterCutOff{50};  // It doubles with each try.

}  // namespace

Result<std::shared_ptr<Connection>> Connection::open(Dialing dialing,
                                                     transport::Security security) {
  std::shared_ptr<Connection> connection(new Connection(std::move(dialing), std::move(security)));
  const bool has_fallbacks = connection->has_fallbacks();
  if (!has_fallbacks) {
    auto channel = transport::ClientChannel::open(connection->node(), {}, connection->security_);
    if (!channel) return fail(channel.error());
    connection->channel_.exchange(std::make_unique<transport::ClientChannel>(std::move(*channel)));
  }
  if (!connection->dialing_.on_demand) {
    const auto greeted = has_fallbacks ? connection->greet_any() : connection->greet();
    if (!greeted) return fail(greeted.error());
  }
  auto thread = transport::start_thread("hr-client", [raw = connection.get()] { raw->run(); });
  if (!thread) return fail(thread.error());
  connection->thread_ = std::move(*thread);
  return connection;
}

Error Connection::nobody_there() const {
  const auto node = this->node().text();
  const auto advice =
      dialing_.on_demand
          ? "`headrace node --data DIR --listen " + node +
                "`, or name another node with node= or $HEADRACE_NODE"
          : "`headrace node --listen " + node + "`, or name another node with --node";
  return {Code::kUnreachable,
          "no answer from " + node + ": is a node running there? Start one with " + advice};
}

// The connection was not refused, so starting another node would not help.
Error Connection::silent_node() const {
  return {Code::kUnreachable,
          "no answer from " + node().text() +
              ": the node may be frozen or overloaded, or its host may be down or behind a "
              "firewall; check the host and the node's process"};
}

Error Connection::crowded_node() const {
  return {
      Code::kUnreachable,
      "no answer from " + node().text() +
          ": each connection is accepted and then closed, as a node does at its limit of "
          "connections, which is half of its limit of open files; if the node's log has "
          "network.connection_limit or network.out_of_descriptors, raise that limit (ulimit -n)"};
}

// The other side has closed a new connection. A crowded node may have room after a pause.
bool Connection::tries_again() {
  if (cut_offs_ == kTriesAfterCutOff) {
    cut_offs_ = 0;
    return false;
  }
  std::this_thread::sleep_for(kPauseAfterCutOff * (1U << cut_offs_++));
  channel_->redial();
  return true;
}

Result<void> Connection::connect(const std::function<bool()>& give_up) {
  const auto deadline = end_of(dialing_.timeout);
  auto there = channel_->connect(dialing_.timeout, give_up);
  while (!there && there.error().code == Code::kUnreachable && channel_->was_cut_off()) {
    if (Steady::now() >= deadline || !tries_again()) return fail(crowded_node());
    there = channel_->connect(std::chrono::ceil<Millis>(deadline - Steady::now()), give_up);
  }
  if (there || there.error().code == Code::kForbidden) return there;
  const auto code = there.error().code;
  if (code == Code::kTimeout) return fail(silent_node());
  if (code != Code::kNotFound && code != Code::kProtocol) return fail(nobody_there());
  return fail(Code::kUnreachable, there.error().message);
}

Result<void> Connection::check_cluster(const Greeting& node) const {
  if (dialing_.cluster.empty() || dialing_.cluster == node.cluster) return {};
  return fail(Code::kForbidden, "the node at " + this->node().text() + " belongs to cluster '" +
                                    node.cluster + "', not '" + dialing_.cluster +
                                    "'; change the cluster name, or connect to another node");
}

// The first hello, before there is a thread.
Result<void> Connection::greet() {
  const auto deadline = end_of(dialing_.timeout);
  if (auto there = connect(runtime::interrupted); !there) return there;
  while (!online_) {
    const auto now = Steady::now();
    if (now >= deadline || runtime::interrupted()) return fail(silent_node());
    if (now - hello_at_ >= kRepeat) say_hello(now);
    flush();
    const auto left = std::chrono::ceil<Millis>(deadline - now);
    auto frame = channel_.recv(std::min(left, runtime::kInterruptLook));
    if (!frame) {
      if (!tries_again()) return fail(crowded_node());
      if (auto there = connect(runtime::interrupted); !there) return there;
      hello_at_ = {};
    } else if (*frame) {
      take(**frame);
    }
  }
  first_ = hello_;
  return check_cluster(first_);
}

// While the client is offline.
void Connection::dial_if_in_use() {
  std::unique_lock lock(mutex_);
  const bool is_idle = !is_in_use() && !hello_deadline_;
  lock.unlock();
  if (is_idle) return channel_->stop_dialling();
  channel_->resume_dialling();
  if (dialing_.on_demand) dial_on_demand();
}

// libzmq redials only every few seconds after a longer outage. A new call needs to know at once.
void Connection::dial_on_demand() {
  std::uint64_t calls_before = 0;
  {
    const std::lock_guard lock(mutex_);
    if (online_ || closing_ || hello_deadline_) return;
    if (!is_in_use() || (!has_unsent() && Steady::now() - dialled_at_ < kRepeat)) return;
    calls_before = last_call_;
  }
  channel_->redial();
  bool gave_up = false;
  const auto there = connect([&] {
    on_time();
    const std::lock_guard lock(mutex_);
    return gave_up = closing_;
  });
  dialled_at_ = Steady::now();
  if (gave_up) return;
  if (!there) {
    channel_.wake();  // A call that came during this dial gets a dial of its own.
    return end_unsent(there.error(), calls_before);
  }
  if (dialing_.is_default) warn_of_another_users_node(node(), "node=");
  hello_deadline_ = end_of(dialing_.timeout);
  const std::lock_guard lock(mutex_);
  say_hello(dialled_at_);
}

bool Connection::has_unsent() const {
  return std::ranges::any_of(pending_, [](const auto& one) { return !one.second.sent; });
}

// Ends the attempt to connect, and fails the calls up to `last` that have waited for it.
void Connection::end_unsent(const Error& why, std::uint64_t last) {
  hello_deadline_.reset();
  cut_offs_ = 0;
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    for (auto at = pending_.begin(); at != pending_.end();) {
      const auto here = at++;
      if (here->second.sent || here->first > last) continue;
      ended.emplace_back(remove(here).request.done, why);
    }
  }
  finish(ended);
}

}  // namespace headrace::client
