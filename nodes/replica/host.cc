#include "nodes/replica/host.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/words.h"
#include "core/replica/survival.h"
#include "nodes/replica/make_host.h"

namespace headrace::hosting {
namespace {

constexpr Millis kLookAtViewEvery{200};
// The primary needs a quorum to finish a dissolution, and then dismisses the other hosts itself.
constexpr Millis kStayAfterRetirement{5'000};
constexpr Millis kCloseReplicaWithin{5'000};

}  // namespace

std::unique_ptr<runtime::Hosting> make_host(runtime::HostParts parts) {
  return std::make_unique<Host>(std::move(parts));
}

// --- Turns.

Host::Output Host::end_turn(MonoTime loop_time) {
  due_ = kNever;
  if (keeper_.is_idle()) return {};
  const Now now = boot_now();
  if (const auto& config = memory_.config(); config && now.mono >= leave_at_) {
    // A node also counts as retired after `headrace host forget`, which hands nothing over.
    const bool keep_files = config->phase != replica::Phase::kDissolving;
    keeper_.leave(LogCode::info("replica.retired"), "the set's node has retired", keep_files);
  }
  if (auto* replica = keeper_.replica()) before_turn(now, *replica);
  Output output{keeper_.end_turn(now), {}};
  const replica::Replica* replica = keeper_.replica();
  memory_.follow(now.mono, replica != nullptr ? replica->config() : nullptr);
  if (!memory_.config()) leave_at_ = kNever;
  if (replica != nullptr && keeper_.store() != nullptr) {
    if (const auto damage = node_.after_turn(*replica, *keeper_.store(), !resigning_))
      keeper_.on_damaged_row(*damage);
  }
  if (now.mono >= look_at_) {
    look_at_ = now.mono + kLookAtViewEvery;
    output.events = news_.look(now.mono, keeper_.view());
  }
  const auto started = shared_.task_thread.start();
  if (!std::exchange(lacks_thread_, !started) && !started)
    shared_.note(LogCode::warning("replica.no_thread"), started.error().message + "; trying again");
  const MonoTime next =
      std::min(keeper_.next_timer(), memory_.config() || lacks_thread_ ? look_at_ : kNever);
  if (next != kNever) due_ = loop_time + (std::max(next, now.mono) - now.mono);
  return output;
}

void Host::before_turn(const Now& now, replica::Replica& replica) {
  node_.before_turn(now, replica);
  if (resigning_ && replica.is_primary()) awaits_successor_ = replica.transfer(now).has_value();
}

void Host::on_retired(const NodeId& set) {
  const auto& config = memory_.config();
  if (!config || config->set != set || leave_at_ != kNever) return;
  memory_.retire();
  leave_at_ = boot_time() + kStayAfterRetirement;
  shared_.mailbox->wake();
}

void Host::resign() {
  resigning_ = true;
  if (auto* replica = keeper_.replica()) before_turn(boot_now(), *replica);
}

// The successor may need this host's vote.
bool Host::has_resigned() const {
  if (!awaits_successor_ || keeper_.replica() == nullptr) return true;
  const auto seen = keeper_.view();
  if (!seen.primary.is_zero() && seen.primary != shared_.host()) return true;
  // When all hosts close together, nobody is left to take over.
  return std::ranges::none_of(shared_.board.members(), [&](const Member& member) {
    return member.id != shared_.host() && member.state != "left" &&
           std::ranges::count(seen.hosts, member.id, &call::ReplicaView::Host::id) > 0;
  });
}

void Host::close() {
  if (std::exchange(closed_, true)) return;
  keeper_.close();
  if (!shared_.task_thread.close(kCloseReplicaWithin)) {
    shared_.note(
        LogCode::warning("replica.close_timeout"),
        "the replica is still busy or its disk does not answer, so the node closes without "
        "waiting for it");
  }
  shared_.mailbox->close();
}

// --- Calls.

call::ReplicaView Host::view() const {
  auto view = keeper_.view();
  view.open = node_.is_open();
  view.set_aside = keeper_.set_aside();
  if (view.trouble.empty() && boot_time() < shared_.failure_shown_until)
    view.trouble = shared_.failure;
  view.trouble = fit_text(view.trouble, limits::kErrorBytes);
  return view;
}

Result<void> Host::change(const call::ChangeReplicas& call) {
  using How = call::ChangeReplicas::How;
  const std::string& host = shared_.setup.options.name;
  const auto before = keeper_.view();
  shared_.mailbox->wake();
  if (before.name.empty() && keeper_.is_busy())
    return fail(Code::kFull, "node " + host + " is still opening or removing a replica");
  if (call.how == How::kCreate) return create(call, before);
  if (before.name != call.name) {
    if (call.how == How::kLeave && before.name.empty()) return {};
    return fail(Code::kNotFound, "node " + host + " is not a host of the replica set " + call.name);
  }
  if (call.how == How::kRecover) return recover(call, before);
  if (call.how != How::kLeave) return change_as_primary(call, before);
  keeper_.leave(LogCode::warning("replica.left_by_force"),
                "this host has left the set without asking the other hosts", true);
  return {};
}

Result<void> Host::create(const call::ChangeReplicas& call, const call::ReplicaView& before) {
  const std::string& host = shared_.setup.options.name;
  if (auto named = runtime::check_node_name(call.name); !named) return named;
  if (before.name == call.name) return {};
  if (!before.name.empty()) {
    return fail(Code::kInUse, "node " + host + " already hosts the replica set " + before.name +
                                  ", and a node hosts only one set");
  }
  if (before.state == call::ReplicaView::State::kFailing)
    return fail(Code::kStore,
                "node " + host + " has a replica that does not open: " + before.trouble);
  std::vector<replica::Member> members;
  std::set<NodeId> ids{NodeId{}};
  for (const auto& one : call.hosts) {
    if (!ids.insert(one.id).second) return fail(Code::kInvalid, "name each host of a set once");
    members.push_back({one.id, one.name});
  }
  if (members.empty() || members.size() > limits::kReplicaHosts ||
      members.front().host != shared_.host()) {
    return fail(Code::kInvalid, "a set has 1 to " + std::to_string(limits::kReplicaHosts) +
                                    " hosts, and is created at the first of them");
  }
  shared_.failure.clear();
  keeper_.found(call.name, std::move(members));
  return {};
}

Result<void> Host::recover(const call::ChangeReplicas& call, const call::ReplicaView& before) {
  if (before.generation != call.generation || before.state == call::ReplicaView::State::kRecovering)
    return {};
  if (keeper_.is_busy()) return fail(Code::kFull, "the replica is being opened");
  if (!before.primary.is_zero()) {
    return fail(Code::kInvalid,
                "the replica set " + call.name + " has a primary, so it needs no recovery");
  }
  shared_.failure.clear();
  return keeper_.recover();
}

Result<void> Host::change_as_primary(const call::ChangeReplicas& call,
                                     const call::ReplicaView& before) {
  using How = call::ChangeReplicas::How;
  if (call.hosts.size() != 1 || call.hosts.front().id.is_zero() ||
      call.hosts.front().id == before.set)
    return fail(Code::kInvalid,
                "cannot " + call.change_text() + ": name one node other than the set");
  replica::Replica* replica = keeper_.replica();
  if (replica == nullptr || !replica->is_primary())
    return fail(Code::kFull, "this host is not the primary of its replica set");
  const auto& node = call.hosts.front();
  const Now now = boot_now();
  if (call.how == How::kAdd) return replica->add(now, node.id, node.name);
  if (call.how == How::kRemove) return replica->remove(now, node.id);
  if (call.how == How::kPromote) return replica->transfer(now, node.id);
  if (before.phase == replica::Phase::kForming) return replica->disband(now);
  if (before.phase == replica::Phase::kDissolving) return {};
  return replica->set_phase(now, replica::Phase::kDissolving, node.id).map([this] {
    shared_.failure.clear();
  });
}

void Host::metrics(MetricList& out) const {
  const auto seen = keeper_.view();
  if (seen.state == call::ReplicaView::State::kNone) return;
  const bool is_primary = seen.state == call::ReplicaView::State::kPrimary;
  std::uint64_t healthy = 0, lag_bytes = 0, lag_millis = 0, log_bytes = 0;
  for (const auto& host : seen.hosts) {
    if (is_primary && replica::is_dependable(host) && replica::unreached_by(seen, host).empty())
      ++healthy;
    lag_bytes = std::max(lag_bytes, host.lag_bytes);
    lag_millis = std::max(lag_millis, host.lag_millis);
  }
  if (const auto* replica = keeper_.replica()) {
    const replica::Log& log = replica->context().log;
    log_bytes = log.bytes_after(log.base());
  }
  const bool damaged = keeper_.is_damaged() || seen.state == call::ReplicaView::State::kFailing;
  out.gauge("headrace_replica_primary", is_primary ? 1 : 0,
            "1 if this host is the primary of its replica set.");
  out.gauge("headrace_replica_has_primary", seen.primary.is_zero() ? 0 : 1,
            "1 if this host is the primary or hears one.");
  out.gauge("headrace_replica_term", seen.term, "The term, which grows with each election.");
  out.gauge("headrace_replica_hosts", seen.hosts.size(), "Hosts of the replica set.");
  out.gauge("headrace_replica_hosts_healthy", healthy,
            "Hosts that vote, have disk space, store entries in time, and can be reached by the "
            "other hosts. 0 except at the primary.");
  out.gauge("headrace_replica_survivable_losses", replica::survivable_losses(seen),
            "How many more hosts may fail before the set stops. 0 except at the primary.");
  out.gauge("headrace_replica_lag_seconds", lag_millis / 1000,
            "How long the slowest host takes to store an entry. 0 except at the primary.");
  out.gauge("headrace_replica_lag_bytes", lag_bytes,
            "Bytes of the log that the slowest host lacks. 0 except at the primary.");
  out.gauge("headrace_replica_log_bytes", log_bytes, "Bytes in this host's replicated log.");
  out.gauge("headrace_replica_damaged", damaged ? 1 : 0,
            "1 if this host's replica is damaged, or cannot be opened or written.");
}

}  // namespace headrace::hosting
