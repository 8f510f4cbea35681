// Stream: a Line whose rows go to another node's store, in order and once. Marks is the other end.
//
// Only the receiver knows whether a sent row arrived. So the sender first asks it to skip a row
// that is given up, and the row becomes DEAD when an ack lists it as skipped. Neither silence nor a
// closed window counts as a failed attempt.
#pragma once

#include "core/outbox/line.h"
#include "core/outbox/messages.h"

namespace headrace::outbox {

class Stream final : public Line {
 public:
  Stream(Lines& lines, const FoundLine& found) : Line(lines, found), lives_(found.lives) {}

  void append(Turn& turn, BytesView row) override;
  // For kTransfers, which has one row in flight at a time.
  void append_transfer(Turn& turn, BytesView row, std::uint64_t jobs);
  // From now on, the registration of the same name at `node` is offered every routed row too.
  void share_with(Turn& turn, const NodeId& node);
  // Call this after appending rows that were not routed here, which that registration may lack.
  void restart_sharing(Turn& turn);
  // The receiving node has joined, restarted or gone. While `held`, the stream sends nothing.
  void meet(bool there, bool held = false);
  void on_ack(const Now& now, Ack ack);
  void nudge() override;
  std::string why() const override;
  Position last_position() const { return position(head().tail); }
  // Receives the outcome of each row. With this callback, no row becomes DEAD.
  using Settled = std::function<void(Turn&, const std::optional<std::string>& refusal)>;
  void on_settled(Settled settled) { settled_ = std::move(settled); }

  void invariants() const;  // Includes the invariants of Line.

 private:
  void move(Turn& turn) override;
  Position position(Number number) const;
  Number end_of_life(Number number) const;
  Number last_passed(const Ack& ack) const;
  std::uint64_t skipped(Number first, Number last) const;
  void open(Turn& turn, std::optional<Rejoin> rejoin = {});
  void rewind();
  bool settle(Turn& turn);
  void rejoin(Turn& turn);
  std::string describe(const Rejoin& rejoin) const;
  void pump(Turn& turn);
  Rows next_rows() const;

  std::map<Number, Epoch> lives_;  // Each epoch, by the first row that it appended.
  Settled settled_;
  enum class Phase { kHeld, kClosed, kOpening, kOpen } phase_ = Phase::kClosed;
  std::uint64_t nonce_ = 0, round_ = 0;
  Ack told_;           // The newest ack.
  Number passed_ = 0;  // The last row that the receiver has accepted or skipped.
  Number sent_ = 0;
  std::deque<std::pair<Number, std::size_t>> flights_;  // Each message's last row and size.
  std::size_t flying_ = 0;
  MonoTime asked_{};  // When the stream last asked, or last got an answer.
  unsigned silences_ = 0;
};

}  // namespace headrace::outbox
