// Stream: a line whose rows go to another node's store, in their order and once. The other end is Marks.
//
// Only the receiver knows what became of a row that was sent: so one that is given up is skipped first,
// and is DEAD when an ack lists it as skipped. Silence and a closed window charge nothing.
#pragma once

#include "core/outbox/line.h"
#include "core/outbox/messages.h"

namespace headrace::outbox {

class Stream final : public Line {
 public:
  Stream(Lines& lines, const FoundLine& found) : Line(lines, found), lives_(found.lives) {}

  void append(Turn& turn, BytesView row) override;
  // For kTransfers, which has one row under way at a time.
  void append_transfer(Turn& turn, BytesView row, std::uint64_t jobs);
  // From now on, the registration of the same name at `node` is offered every routed row too.
  void share_with(Turn& turn, const NodeId& node);
  // Call it after appending rows that were not routed here, because the namesake may lack those.
  void restart_sharing(Turn& turn);
  // Its node has come, started anew, or gone. While `held` not even a mark is asked for.
  void meet(bool there, bool held = false);
  void on_ack(const Now& now, Ack ack);
  void nudge() override;
  std::string why() const override;
  Position last_position() const { return position(head().tail); }
  // Hears what became of each row, which then is never DEAD.
  using Settled = std::function<void(Turn&, const std::optional<std::string>& refusal)>;
  void on_settled(Settled settled) { settled_ = std::move(settled); }

  void invariants() const;  // with those of Line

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

  std::map<Number, Epoch> lives_;  // by the first number that each gave
  Settled settled_;
  enum class Phase { kHeld, kClosed, kOpening, kOpen } phase_ = Phase::kClosed;
  std::uint64_t nonce_ = 0, round_ = 0;
  Ack told_;           // the newest
  Number passed_ = 0;  // by the receiver, of these rows
  Number sent_ = 0;
  std::deque<std::pair<Number, std::size_t>> flights_;  // the last row of each, and its bytes
  std::size_t flying_ = 0;
  MonoTime asked_{};  // or was last answered
  unsigned silences_ = 0;
};

}  // namespace headrace::outbox
