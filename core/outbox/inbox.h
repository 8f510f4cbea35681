// Inbox: the line of a durable registration at its own node, whose rows go to its callback.
//
// They are handed over some at a time, as many as it has shown to be done with soon. Which ones is on
// record first: if the process ends over them they come again one by one, and the one over which it
// ends again and again is DEAD.
#pragma once

#include "core/outbox/line.h"
#include "core/outbox/registrations.h"

namespace headrace::outbox {

class Inbox final : public Line {
 public:
  using Line::Line;

  // What was with the callback is not any more.
  void take_back(Turn& turn, bool crashed);
  // Appends it if the registration's evaluator acts on it.
  void offer(Turn& turn, const Registered& registration, const EventRow& event, BytesView row);
  void count_anew(Turn& turn);
  Head::Counts& counts(Turn& turn) { return change(turn).counts; }
  // The answer to HandleRows: so many were handled, and perhaps the next one failed.
  // With `give_up`, the row that failed becomes DEAD at once.
  void handled(std::uint64_t count, std::optional<std::string> error, bool give_up = false);
  bool busy() const { return first_ != 0; }

  void invariants() const;  // with those of Line

 private:
  void move(Turn& turn) override;
  bool record_outcome(Turn& turn);

  Number first_ = 0;  // of those with the callback
  std::optional<std::uint64_t> handled_;
  std::optional<std::string> error_;
  bool give_up_ = false;
  std::uint64_t at_once_ = 1;
};

}  // namespace headrace::outbox
