// FollowerProgress: what the primary knows about one other member, and how it sends the log there.
//
// The primary first probes for the last entry on which both logs agree. It then streams entries
// without waiting for answers, up to a window of bytes. After a refusal it probes again. If the
// member needs entries that have been trimmed, the primary sends a copy.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "core/replica/context.h"
#include "core/replica/copy.h"
#include "core/replica/lag.h"

namespace headrace::replica {

class FollowerProgress final {
 public:
  FollowerProgress(Context& context, Member member);

  void beat(Index trim);
  void on_reply(const Head& head, const HeartbeatReply& reply);
  void on_reply(const AppendReply& reply);
  void on_reply(const CopyProgress& progress);
  // The member's history differs from the primary's, so the member counts for nothing.
  void on_divergence();
  // Sends what is due. Once a turn.
  void pump();

  const ReplicaId& replica() const { return member_.replica; }
  Index match() const { return match_; }
  // When the primary sent the last heartbeat that this member has answered.
  MonoTime confirmed_at() const { return confirmed_at_; }
  bool in_touch() const { return self_.turn.mono < confirmed_at_ + limits::kReplicaLease; }
  bool has_room() const { return room_; }
  bool has_caught_up() const;
  // The member answers, and its disk and its replica are not late.
  bool keeps_up() const;
  // The member keeps up, and neither needs a copy nor is about to give up its replica.
  bool works() const { return keeps_up() && !needs_copy_ && !dismissed_; }
  bool has_diverged() const { return diverged_; }
  MonoTime stalled_since() const { return lag_.stalled_since(); }
  // Since when the member has reported damage, or kNever.
  MonoTime damaged_since() const { return damaged_since_; }
  bool is_damaged() const { return damaged_since_ != kNever; }
  // The member has been asked to give up its replica, and may do so at any moment.
  void dismiss() { dismissed_ = true; }
  // The log may be trimmed up to here. `limit` is the index that the log's size limit demands.
  Index may_trim(Index limit) const;
  // A replica that answers at the member's host, but with another replica ID.
  struct Stranger {
    ReplicaId replica{};
    bool blank = false;
  };
  const std::optional<Stranger>& stranger() const { return stranger_; }
  call::ReplicaView::Host describe() const;

 private:
  void go_back(Index index, std::uint64_t offset = 0);
  Append next_append();
  bool send_entries();
  void pump_copy();

  Context& self_;
  const Member member_;
  MonoTime confirmed_at_ = MonoTime::min();
  bool room_ = true;
  std::optional<Stranger> stranger_;
  std::string other_set_;
  Condition condition_;  // From the last answer.
  bool diverged_ = false;
  Lag lag_;
  MonoTime damaged_since_ = kNever;
  bool dismissed_ = false;

  Index match_ = 0;
  Index sent_;                // The last entry that has been sent completely.
  std::uint64_t offset_ = 0;  // The bytes that have been sent of the next one.
  bool probing_ = true;
  MonoTime probe_at_ = MonoTime::min();
  std::uint64_t outdated_;  // Refusals up to this serial number have been dealt with.
  std::deque<std::pair<std::uint64_t, std::size_t>> in_flight_;  // Serial numbers and sizes.
  std::size_t bytes_in_flight_ = 0;
  LogReader reader_;

  bool needs_copy_ = false;
  std::unique_ptr<CopySender> copy_;
  // After a copy, the log is kept for this member for as long as it makes progress.
  MonoTime holds_log_until_ = MonoTime::min();
};

}  // namespace headrace::replica
