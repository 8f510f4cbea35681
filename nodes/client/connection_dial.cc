// How a Connection reaches its node: at once in open(), or on demand on the client's thread.
#include <algorithm>
#include <utility>

#include "core/base/words.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/threads/interrupt.h"
#include "transport/thread.h"

namespace headrace::client {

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

Result<void> Connection::connect(const std::function<bool()>& give_up) {
  auto there = channel_->connect(dialing_.timeout, give_up);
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
    if (!frame) return fail(nobody_there());
    if (*frame) take(**frame);
  }
  first_ = hello_;
  return check_cluster(first_);
}

// libzmq redials only every few seconds after a longer outage. A new call needs to know at once.
void Connection::dial_on_demand() {
  std::uint64_t calls_before = 0;
  {
    const std::lock_guard lock(mutex_);
    if (online_ || closing_ || hello_deadline_) return;
    const bool in_use = !pending_.empty() || !subscriptions_.empty();
    if (!in_use || (!has_unsent() && Steady::now() - dialled_at_ < kRepeat)) return;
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
