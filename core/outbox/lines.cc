#include "core/outbox/lines.h"

#include "core/outbox/line.h"

namespace headrace::outbox {

WriteBatch Lines::seal(Turn& turn) {
  for (Line* line : changed_) line->seal(turn);
  changed_.clear();
  return std::exchange(closing_, {});
}

void Lines::end_turn(Turn& turn) {
  while (!timers_.empty() && timers_.begin()->first <= turn.mono) {
    Line& line = *timers_.begin()->second;
    timers_.erase(timers_.begin());
    line.timer_.reset();
    line.wake();
  }
  for (Line* line : std::exchange(woken_, {})) line->step(turn);
  if (changed_.empty() && closing_.empty()) return;
  const auto closing = seal(turn);
  turn.batch_with_room(Level::kOs, closing.bytes()).append(closing);
}

MonoTime Lines::next_timer() const {
  if (!woken_.empty()) return {};
  return timers_.empty() ? kNever : timers_.begin()->first;
}

}  // namespace headrace::outbox
