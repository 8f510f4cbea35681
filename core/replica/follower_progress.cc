#include "core/replica/follower_progress.h"

#include <algorithm>

#include "core/replica/survival.h"

namespace headrace::replica {
namespace {

constexpr std::size_t kMessageAllowance = 256;  // So that the window also limits small messages.

}  // namespace

FollowerProgress::FollowerProgress(Context& context, Member member)
    : self_(context),
      member_(std::move(member)),
      sent_(context.log.last()),
      outdated_(context.serial) {}

void FollowerProgress::beat(Index trim) {
  const Log& log = self_.log;
  self_.send(member_.host, member_.replica,
             Heartbeat{self_.config().name, self_.turn.mono.time_since_epoch(), match_,
                       log.term_at(match_), log.committed(), trim, position_of(log)});
}

void FollowerProgress::on_reply(const Head& head, const HeartbeatReply& reply) {
  const MonoTime sent{reply.sent};
  if (reply.addressed != member_.replica || sent > self_.turn.mono) return;
  other_set_ = reply.other_set;
  if (!other_set_.empty()) return;
  if (head.from != member_.replica) {
    stranger_ = Stranger{head.from, reply.blank};
    confirmed_at_ = MonoTime::min();
    return;
  }
  if (sent < confirmed_at_ || stranger_ || diverged_) return;
  confirmed_at_ = sent;
  condition_ = reply.condition;
  self_.clocks.record(self_.turn, member_.host, sent, condition_.clock);
  room_ = reply.room;
  const bool damaged = dismissed_ || condition_.damaged;
  damaged_since_ = damaged ? std::min(damaged_since_, self_.turn.mono) : kNever;
  needs_copy_ = needs_copy_ || reply.blank;
  if (!copy_) return;
  on_reply(reply.copy);
  if (!copy_->is_complete_at(reply.applied)) return;
  holds_log_until_ = self_.turn.mono + limits::kReplicaCopyStall;
  needs_copy_ = false;
  copy_.reset();
  go_back(std::min(reply.applied, self_.log.last()));
}

void FollowerProgress::on_reply(const CopyProgress& progress) {
  if (copy_ && copy_->on_progress(progress)) lag_.on_progress(self_.turn.mono);
}

void FollowerProgress::on_divergence() {
  diverged_ = true;
  confirmed_at_ = MonoTime::min();
  needs_copy_ = false;
  copy_.reset();
}

void FollowerProgress::on_reply(const AppendReply& reply) {
  if (diverged_) return;
  const Log& log = self_.log;
  const bool current = reply.serial > outdated_ && reply.serial <= self_.serial && !copy_;
  if (!reply.accepted) {
    if (!current) return;
    needs_copy_ = reply.previous <= log.base() && reply.index < log.base();
    const Index index = std::clamp(reply.index, std::max(match_, log.base()), log.last());
    return go_back(index, index == reply.index ? reply.offset : 0);
  }
  if (reply.index > log.last()) return;
  if (reply.index > match_ && self_.turn.mono < holds_log_until_)
    holds_log_until_ = self_.turn.mono + limits::kReplicaCopyStall;
  if (reply.index > match_) lag_.on_progress(self_.turn.mono);
  match_ = std::max(match_, reply.index);
  if (!current) return;
  probing_ = false;
  probe_at_ = self_.turn.mono + limits::kReplicaHeartbeat;
  for (; !in_flight_.empty() && in_flight_.front().first <= reply.serial; in_flight_.pop_front()) {
    bytes_in_flight_ -= in_flight_.front().second;
    lag_.on_progress(self_.turn.mono);
  }
  if (has_caught_up()) holds_log_until_ = MonoTime::min();
}

void FollowerProgress::go_back(Index index, std::uint64_t offset) {
  // A member that refuses the same entry again and again is asked only once in a heartbeat.
  if (index != sent_ || offset != offset_ || !probing_) probe_at_ = self_.turn.mono;
  sent_ = index;
  offset_ = offset;
  probing_ = true;
  outdated_ = self_.serial;
  in_flight_.clear();
  bytes_in_flight_ = 0;
}

void FollowerProgress::pump() {
  lag_.follow(self_.turn.mono, match_, self_.log.last());
  if (needs_copy_) return pump_copy();
  if (!in_touch()) return;
  const Log& log = self_.log;
  if (sent_ < log.base()) go_back(log.base());
  if (reader_.unreadable().value_or(0) > log.base())
    return self_.end_after_failed_read(reader_.error());
  while (!probing_ && bytes_in_flight_ < self_.options.window_bytes && send_entries()) continue;
  // An empty message shows whether earlier ones were lost, and costs a slow member nothing.
  if ((probing_ || !in_flight_.empty()) && self_.turn.mono >= probe_at_) {
    probe_at_ = self_.turn.mono + limits::kReplicaHeartbeat;
    self_.send(member_.host, member_.replica, next_append());
  }
}

Append FollowerProgress::next_append() {
  return {++self_.serial, sent_, self_.log.term_at(sent_), self_.log.committed(), offset_};
}

// Sends one message. Returns false if there is nothing to send at present.
bool FollowerProgress::send_entries() {
  const Options& options = self_.options;
  if (sent_ == self_.log.last()) return false;
  Append append = next_append();
  std::size_t bytes = 0;
  while (sent_ < self_.log.last() && bytes < options.piece_bytes) {
    const Entry* entry = reader_.at(self_.turn, self_.log, sent_ + 1, options.page_bytes);
    if (entry == nullptr) break;
    const BytesView sealed = entry->sealed();
    if (offset_ >= sealed.size()) offset_ = append.offset = 0;
    const BytesView piece = sealed.substr(offset_, options.piece_bytes);
    append.entries.emplace_back(piece);
    bytes += piece.size();
    offset_ += piece.size();
    append.more = offset_ < sealed.size();
    if (append.more) break;
    offset_ = 0;
    ++sent_;
  }
  if (append.entries.empty()) return false;
  if (in_flight_.empty()) probe_at_ = self_.turn.mono + limits::kReplicaHeartbeat;
  bytes_in_flight_ += in_flight_.emplace_back(append.serial, bytes + kMessageAllowance).second;
  self_.send(member_.host, member_.replica, std::move(append));
  return true;
}

void FollowerProgress::pump_copy() {
  if (copy_ && self_.turn.mono >= copy_->progress_at() + limits::kReplicaCopyStall) {
    self_.note(LogCode::warning("replica.copy_stalled"),
               "the copy to node " + member_.name + " makes no progress, and will start again");
    copy_.reset();
    needs_copy_ = false;  // The member's next answer shows whether it needs a copy.
    return go_back(self_.log.last());
  }
  if (!in_touch()) return;
  // The copy's Config must name the new replica.
  const Member* applied = self_.log.applied_config().find(member_.host);
  if (!copy_ && room_ && applied != nullptr && applied->replica == member_.replica) {
    self_.note(LogCode::info("replica.copy_started"), "sending a copy to node " + member_.name);
    copy_ = std::make_unique<CopySender>(self_, member_, ++self_.serial);
  }
  if (copy_) copy_->pump();
}

bool FollowerProgress::has_caught_up() const {
  return in_touch() && !needs_copy_ && match_ > 0 && match_ >= self_.log.base() &&
         (match_ >= self_.log.committed() ||
          self_.log.bytes_after(match_) <= self_.options.window_bytes / 2);
}

Index FollowerProgress::may_trim(Index limit) const {
  if (copy_) return copy_->needs();
  if (needs_copy_ || stranger_ || diverged_ || member_.replica.is_zero()) return self_.log.last();
  return self_.turn.mono < holds_log_until_ ? match_ : std::max(match_, limit);
}

call::ReplicaView::Host FollowerProgress::describe() const {
  return {.id = member_.host,
          .in_touch = in_touch(),
          .copying = copy_ != nullptr,
          .full = !room_,
          .lag_entries = self_.log.last() - std::max(match_, self_.log.base()),
          .lag_bytes = self_.log.bytes_after(match_),
          .other_set = other_set_,
          .lag_millis = whole_millis(lag_.at(self_.turn.mono)),
          .disk_wait_millis = condition_.disk_wait_millis,
          .unreached = condition_.unreached,
          .damaged = is_damaged()};
}

bool FollowerProgress::keeps_up() const { return in_touch() && !is_late(describe()); }

}  // namespace headrace::replica
