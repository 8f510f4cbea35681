// Inbox: the Line of a durable registration at its own node, whose rows go to the callback.
//
// The callback gets as many rows at a time as it has shown that it finishes quickly. The batch is
// recorded first. After a crash, its rows are delivered one by one, and a row that crashes the
// process repeatedly becomes DEAD.
//
// A replay appends copies of the kept SENT rows, one page in a turn. Its position is in the head,
// which commits together with the copies. So a restart neither loses nor repeats a copy.
#pragma once

#include "core/outbox/line.h"
#include "core/outbox/registrations.h"

namespace headrace::outbox {

class Inbox final : public Line {
 public:
  using Line::Line;

  // Takes back the rows that the callback had, for another delivery.
  void take_back(Turn& turn, bool crashed);
  // Appends the row if the event passes the registration's filter, interval and count.
  void offer(Turn& turn, const Registered& registration, const EventRow& event, BytesView row);
  void count_anew(Turn& turn);
  Head::Counts& counts(Turn& turn) { return change(turn).counts; }
  // The answer to HandleRows: `count` rows were handled, and with `error` the next row failed. With
  // `give_up`, the row that failed becomes DEAD at once.
  void handled(std::uint64_t count, std::optional<std::string> error, bool give_up = false);
  bool is_full() const { return backlog_limit() > 0 && backlog_bytes() >= backlog_limit(); }
  bool busy() const { return first_ != 0; }

  // Calls `done` when all copies are appended. Report that only after the turn's sync. A call with
  // the ID of the last replay gets that replay's answer. kInUse: another replay is in progress.
  // kOutcomeUnknown: a drop or a failed read has ended the replay.
  using Replayed = std::function<void(Turn&, const Result<call::ReplayReport>&)>;
  void replay(Turn& turn, const EventId& id, WallTime since, Replayed done);
  void set_room(bool room);  // A replay waits while the disk is full.

  void invariants() const;  // Includes the invariants of Line.

 private:
  void move(Turn& turn) override;
  bool record_outcome(Turn& turn);
  void continue_replay(Turn& turn);
  void replay_page(Turn& turn, Page& page);
  std::string describe_failed_replay() const;
  void answer_replay(Turn& turn);

  Number first_ = 0;  // The first row that the callback has, or 0.
  std::optional<std::uint64_t> handled_;
  std::optional<std::string> error_;
  bool give_up_ = false;
  std::uint64_t at_once_ = 1;
  bool room_ = true;
  bool reads_replay_ = false;
  std::vector<Replayed> replay_callers_;
};

}  // namespace headrace::outbox
