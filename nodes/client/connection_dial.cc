// How a Connection reaches a node: at once in open(), or on demand on the client's thread.
#include <algorithm>
#include <thread>
#include <utility>

#include "core/base/backoff.h"
#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/threads/interrupt.h"
#include "nodes/trust/saved_endpoints.h"
#include "transport/address.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

constexpr unsigned kTriesAfterCutOff = 3;
constexpr Backoff kPausesAfterCutOff{Millis{50}, Millis{200}};

}  // namespace

// Names the file of saved endpoints if the file has node(), which the user may never have typed.
Error Connection::with_origin(Error error) const {
  if (std::ranges::count(transport::split_addresses(saved_endpoints_), node().text()) > 0)
    error.message += "; the cluster's endpoints are saved in " + printable(saved_in_);
  return error;
}

Result<std::shared_ptr<Connection>> Connection::open(Dialing dialing,
                                                     transport::Security security) {
  std::shared_ptr<Connection> connection(new Connection(std::move(dialing), std::move(security)));
  if (const auto& credential = connection->security_.credential) {
    connection->saved_in_ = runtime::saved_endpoints_path();
    connection->saved_endpoints_ =
        runtime::load_endpoints(connection->saved_in_, credential->certificate.key).value_or("");
  }
  const bool has_fallbacks = connection->has_fallbacks();
  if (!has_fallbacks) {
    auto channel = transport::ClientChannel::open(connection->node(), {}, connection->security_);
    if (!channel) return fail(channel.error());
    connection->channel_.exchange(std::make_unique<transport::ClientChannel>(std::move(*channel)));
  }
  if (!connection->dialing_.on_demand) {
    const auto greeted = has_fallbacks ? connection->greet_any() : connection->greet();
    if (!greeted) return fail(connection->with_origin(greeted.error()));
  }
  auto thread = transport::start_thread("hr-client", [raw = connection.get()] { raw->run(); });
  if (!thread) return fail(thread.error());
  connection->thread_ = std::move(*thread);
  return connection;
}

Error Connection::nobody_there() const {
  const auto node = this->node().text();
  if (!this->node().is_loopback()) {
    return {Code::kUnreachable, "no answer from " + node +
                                    ": is a node running there? Start the daemon or the worker on "
                                    "that machine with --lan, or else it listens only on loopback"};
  }
  const bool is_default = node == kDefaultEndpoint, is_paired = security_.credential != nullptr;
  const auto known =
      is_default && is_paired ? advice_for_default_address(*security_.credential) : "";
  if (!known.empty())
    return {Code::kUnreachable,
            "no answer from " + node + ", which is the default address; " + known};
  // Other machines could not reach a store on loopback.
  const auto listen = is_default && is_paired ? "--lan" : "--listen " + node;
  auto advice = dialing_.on_demand
                    ? "`headrace node --data DIR " + listen +
                          "`, or name another node with node=, --node or $HEADRACE_NODE"
                    : "`headrace node " + listen + "`, or name another node with --node";
  if (is_default && !is_paired)
    advice += "; to use a cluster of other machines, " + trust::how_to_pair();
  return {Code::kUnreachable,
          "no answer from " + node + ": is a node running there? Start one with " + advice};
}

// The connection was not refused, so starting another node would not help.
Error Connection::silent_node() const {
  if (const std::string& cause = session_.node().refusal; !cause.empty())
    return {Code::kUnreachable, "the node at " + node().text() + " cannot work: " + cause};
  // The connection may have been made just in time, and the greeting needs another round trip.
  if (!dialing_.extends_timeout && channel_->extra_time() > dialing_.timeout) {
    return {Code::kUnreachable,
            "the node at " + node().text() + " has sent no greeting within " +
                std::to_string(dialing_.timeout.count()) +
                " ms: the link is slow or the node is busy; allow a longer timeout"};
  }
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
  std::this_thread::sleep_for(kPausesAfterCutOff.after_pauses(cut_offs_++));
  channel_->redial();
  return true;
}

Result<void> Connection::connect(const std::function<bool()>& give_up) {
  const auto deadline = end_of(dialing_.timeout);
  auto there = channel_->connect(dialing_.timeout, give_up, dialing_.extends_timeout);
  while (!there && there.error().code == Code::kUnreachable && channel_->was_cut_off()) {
    if (runtime::mono_now() >= deadline || !tries_again()) return fail(crowded_node());
    there = channel_->connect(std::chrono::ceil<Millis>(deadline - runtime::mono_now()), give_up,
                              dialing_.extends_timeout);
  }
  if (there || there.error().code == Code::kForbidden) return there;
  const auto code = there.error().code;
  if (code == Code::kTimeout) return fail(silent_node());
  if (code != Code::kNotFound && code != Code::kProtocol) return fail(nobody_there());
  return fail(Code::kUnreachable, there.error().message);
}

Result<void> Connection::check_node(const Greeting& node) const {
  if (at_ < dialing_.pins.size() && !dialing_.pins[at_].is_zero() && dialing_.pins[at_] != node.id)
    return fail(Code::kUnreachable, "another node has the address " + this->node().text() + " now");
  // A secure link proves that the node belongs to the cluster of this client's credential.
  const bool is_proven = security_.mode == trust::Mode::kSecure && security_.credential != nullptr;
  if (dialing_.is_default && at_ == 0 && !is_proven) {
    if (auto own = check_user_of_default_node(this->node(), node.admitted_users); !own) return own;
  }
  if (cluster().empty() || cluster() == node.cluster) return {};
  if (dialing_.cluster.empty()) {
    return fail(Code::kForbidden, "the node at " + this->node().text() +
                                      " now belongs to cluster " + shown(node.cluster) +
                                      ", but this client has used " + shown(cluster()) +
                                      "; start a node of that cluster, or create a new client");
  }
  return fail(Code::kForbidden, "the node at " + this->node().text() + " belongs to cluster '" +
                                    node.cluster + "', not '" + dialing_.cluster +
                                    "'; change the cluster name, or connect to another node");
}

// The first hello, before there is a thread.
Result<void> Connection::greet() {
  auto deadline = end_of(dialing_.timeout);
  if (auto there = connect(runtime::interrupted); !there) return there;
  if (dialing_.extends_timeout) deadline = end_of(dialing_.timeout) + channel_->extra_time();
  while (!is_online()) {
    const auto now = runtime::mono_now();
    if (now >= deadline || runtime::interrupted()) return fail(silent_node());
    step([this](MonoTime at) { session_.say_hello_if_due(at); });
    flush();
    const auto left = std::chrono::ceil<Millis>(deadline - now);
    auto frame = channel_.recv(std::min(left, runtime::kInterruptLook));
    if (!frame) {
      if (!tries_again()) return fail(crowded_node());
      if (auto there = connect(runtime::interrupted); !there) return there;
      step([this](MonoTime at) { session_.on_broken(at, actions_); });
    } else if (*frame) {
      const wire::FrameReader answer((*frame)->bytes());
      if (auto same = check_version(answer, "the node at " + node().text()); !same) return same;
      take(**frame);
    }
  }
  first_ = session_.node().greeting;
  return check_node(first_);
}

// The first search, before there is a thread.
Result<void> Connection::greet_any() {
  begin_search(session_.first_search());
  for (;;) {
    if (const auto found = search_->take(found_channel_)) {
      search_.reset();
      if (!*found) return fail(found->error());
      step([&](MonoTime now) { session_.move_to(now, **found, actions_); });
      first_ = session_.node().greeting;
      return is_online() ? check_node(first_) : fail(malformed_answer());
    }
    if (runtime::interrupted()) return fail(Code::kUnreachable, "the wait was interrupted");
    static_cast<void>(channel_.recv(runtime::kInterruptLook));
  }
}

void Connection::dial_if_in_use() {
  std::unique_lock lock(mutex_);
  if (session_.node().online) return;
  const bool is_idle = !session_.is_in_use() && session_.greeting_deadline() == kNever;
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
    if (closing_ || session_.greeting_deadline() != kNever || !session_.is_in_use()) return;
    if (!session_.calls().has_unsent() && runtime::mono_now() - dialled_at_ < kRepeatEvery) return;
    calls_before = session_.calls().last_number();
  }
  channel_->redial();
  bool gave_up = false;
  const auto there = connect([&] {
    tick();
    const std::lock_guard lock(mutex_);
    return gave_up = closing_;
  });
  dialled_at_ = runtime::mono_now();
  if (gave_up) return;
  if (!there) {
    channel_.wake();  // A call that came during this dial gets a dial of its own.
    return end_unsent(there.error(), calls_before);
  }
  step([this](MonoTime now) { session_.on_dialled(now); });
}

MonoTime Connection::greeting_deadline() {
  const std::lock_guard lock(mutex_);
  return session_.greeting_deadline();
}

// Ends the attempt to connect, and fails the calls up to `last` that have waited for it.
void Connection::end_unsent(const Error& why, std::uint64_t last) {
  cut_offs_ = 0;
  const Error error = with_origin(why);
  step([&](MonoTime) { session_.fail_unsent(error, last, actions_); });
}

}  // namespace headrace::client
