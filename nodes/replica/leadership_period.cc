#include "nodes/replica/leadership_period.h"

#include <algorithm>

#include "core/store/keys.h"
#include "headrace/limits/node.h"
#include "nodes/replica/boot_clock.h"
#include "nodes/replica/gaps.h"
#include "nodes/replica/replicated_storage.h"

namespace headrace::hosting {
namespace {

// Entries that are reported before they are applied. The limit lets a slow disk throttle the node.
constexpr replica::Index kMostUnapplied = 8;

Result<void> no_longer_primary() {
  return fail(Code::kStore, "this host is no longer the primary");
}

bool writes_to_quarantine(const WriteBatch& rows) {
  bool found = false;
  rows.each(
      [&](BytesView key, BytesView) { found |= keys::in_space(key, keys::Space::kQuarantine); },
      [](BytesView) {});
  return found;
}

}  // namespace

bool LeadershipPeriod::holds() {
  if (ended_) return false;
  if (boot_time() < until_.load()) return true;
  end();
  mailbox_->wake();
  return false;
}

std::unique_ptr<runtime::Storage> LeadershipPeriod::open_storage() {
  if (allows_gaps(store_)) has_gaps_ = true;
  return make_replicated_storage(*this, store_);
}

Result<void> LeadershipPeriod::write(const WriteBatch& rows) {
  if (!has_gaps_ && writes_to_quarantine(rows)) found_damage("a stored record cannot be read");
  std::unique_lock lock(mutex_);
  const auto serial = ++last_serial_;
  waiting_.push_back({rows, serial});
  lock.unlock();
  mailbox_->wake();
  lock.lock();
  progress_.wait(lock, [&] { return ended_ || committed_.serial >= serial; });
  return ended_ ? no_longer_primary() : Result<void>();
}

Result<void> LeadershipPeriod::await_applied() {
  std::unique_lock lock(mutex_);
  const replica::Index index = committed_.index;
  progress_.wait(lock, [&] { return ended_ || applied_ >= index; });
  return applied_ < index ? no_longer_primary() : Result<void>();
}

void LeadershipPeriod::report_to(runtime::CommitThread::Report report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
  reported_after_ = last_serial_;
}

void LeadershipPeriod::submit(std::vector<Commit> commits) {
  for (Commit& commit : commits) {
    if (has_gaps_ || !(commit.damage || writes_to_quarantine(commit.batch))) continue;
    if (alone_) {
      // No other replica has the row, and the hosts that are added later copy the gap.
      allow_gaps(commit.batch);
      has_gaps_ = true;
    } else {
      found_damage("a stored record is missing or cannot be read");
    }
  }
  std::unique_lock lock(mutex_);
  if (ended_) return;
  const bool first = waiting_.empty();
  for (Commit& commit : commits) {
    const bool joins = !waiting_.empty() && waiting_.back().serial > reported_after_ &&
                       waiting_.back().rows.bytes() + commit.batch.bytes() <= limits::kCommitBytes;
    if (joins) {
      waiting_.back().rows.append(commit.batch);
      waiting_.back().commit = commit.number;
    } else {
      waiting_.push_back({std::move(commit.batch), ++last_serial_, commit.number});
    }
  }
  lock.unlock();
  if (first) mailbox_->wake();
}

void LeadershipPeriod::found_damage(std::string why) {
  if (alone_) return;
  {
    const std::lock_guard lock(mutex_);
    if (!damage_) damage_ = std::move(why);
  }
  end();
  mailbox_->wake();
}

bool LeadershipPeriod::is_leased(const replica::Replica& replica) const {
  const auto lease = replica.lease();
  return lease && lease->term == term_;
}

void LeadershipPeriod::propose(const Now& now, replica::Replica& replica) {
  std::vector<Proposal> taken;
  {
    const std::lock_guard lock(mutex_);
    taken.swap(waiting_);
  }
  for (const Proposal& proposal : taken) {
    const auto index = !ended_ && is_leased(replica) ? replica.propose(now, proposal.rows) : 0;
    if (index == 0) return end();
    in_flight_.push_back({index, proposal.serial, proposal.commit});
  }
}

bool LeadershipPeriod::follow(const replica::Replica& replica) {
  const auto lease = replica.lease();
  if (!lease || lease->term != term_) end();
  if (!lease || ended_) return false;
  until_ = lease->until;
  room_ = replica.has_room();
  const replica::Config* config = replica.config();
  alone_ = config != nullptr && config->members.size() == 1;

  const auto reportable = std::min(replica.committed(), replica.applied() + kMostUnapplied);
  InFlight last;
  for (; !in_flight_.empty() && in_flight_.front().index <= reportable; in_flight_.pop_front())
    last = in_flight_.front();
  const std::lock_guard lock(mutex_);
  applied_ = replica.applied();
  if (last.serial != 0) committed_ = last;
  progress_.notify_all();
  if (report_ && last.serial > reported_after_) report_({last.commit, last.commit, last.commit});
  return true;
}

void LeadershipPeriod::end() {
  const std::lock_guard lock(mutex_);
  ended_ = true;
  progress_.notify_all();
}

std::optional<std::string> LeadershipPeriod::damage() {
  const std::lock_guard lock(mutex_);
  return damage_;
}

}  // namespace headrace::hosting
