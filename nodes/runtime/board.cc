#include "nodes/runtime/board.h"

#include <algorithm>
#include <utility>

#include "nodes/runtime/relay_heartbeat.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

void Board::set_members(std::vector<Member> members) {
  auto shared = std::make_shared<const std::vector<Member>>(std::move(members));
  const std::lock_guard lock(mutex_);
  members_.swap(shared);
}

std::vector<Member> Board::members() const {
  std::shared_ptr<const std::vector<Member>> members;
  {
    const std::lock_guard lock(mutex_);
    members = members_;
  }
  return *members;
}

void Board::set_ready() {
  const std::lock_guard lock(mutex_);
  ready_ = true;
  changed_.notify_all();
}

Result<void> Board::wait_ready(MonoTime deadline) {
  std::unique_lock lock(mutex_);
  wait_until(changed_, lock, deadline, [this] { return ready_ || closed_ || !credential_; });
  if (closed_) return fail(Code::kClosed, "the node is closed");
  if (!credential_) return credential_;
  if (ready_) return {};
  return fail(
      Code::kTimeout,
      "the node is not ready: no node in `join` has sent its full list of members and "
      "registrations yet; check that those nodes are running and use the same cluster name");
}

void Board::set_refused_node(std::string cause, MonoTime until) {
  const std::lock_guard lock(mutex_);
  refused_node_ = std::move(cause);
  refused_until_ = until;
}

void Board::add_refused_node(Error& error) const {
  if (error.code != Code::kTimeout && error.code != Code::kNotFound) return;
  const std::lock_guard lock(mutex_);
  if (mono_now() < refused_until_) error.message += "; " + refused_node_;
}

bool Board::set_revoked(const Error& error) {
  const std::lock_guard lock(mutex_);
  changed_.notify_all();
  return std::exchange(credential_, fail(error)).has_value();
}

Result<void> Board::check_credential() const {
  const std::lock_guard lock(mutex_);
  return credential_;
}

void Board::set_closed() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  changed_.notify_all();
}

bool Board::closed() const {
  const std::lock_guard lock(mutex_);
  return closed_;
}

void Board::pause(Millis time) {
  std::unique_lock lock(mutex_);
  wait_until(changed_, lock, deadline_after(mono_now(), time), [this] { return closed_; });
}

void Board::count(const MetricList& increments) {
  const std::lock_guard lock(mutex_);
  counted_.add(increments);
}

void Board::metrics(MetricList& out) const {
  const std::lock_guard lock(mutex_);
  out.add(counted_);
}

void Board::watch(std::weak_ptr<RelayHeartbeat> heartbeat) {
  const std::lock_guard lock(mutex_);
  std::erase_if(heartbeats_, [](const auto& one) { return one.expired(); });
  heartbeats_.push_back(std::move(heartbeat));
}

void Board::held_up(Nanos duration) {
  const std::lock_guard lock(mutex_);
  for (const auto& one : heartbeats_) {
    if (const auto heartbeat = one.lock()) heartbeat->held_up(duration);
  }
}

void Board::count_sync(Micros duration) {
  const std::lock_guard lock(mutex_);
  syncs_.add(duration);
  last_syncs_ = {last_syncs_[1], last_syncs_[2], duration};
}

void Board::report_progress(call::ProgressReport& report) const {
  const std::lock_guard lock(mutex_);
  for (const auto& one : heartbeats_) {
    if (const auto heartbeat = one.lock()) heartbeat->report_progress(report);
  }
  report.syncs = syncs_;
  report.recent_sync_micros = static_cast<std::uint64_t>(std::ranges::min(last_syncs_).count());
}

}  // namespace headrace::runtime
