// Scheduler: the handling of jumps of the wall clock.
#include "core/base/random_id.h"
#include "core/schedule/scheduler.h"

namespace headrace::schedule {
namespace {

// After a step backwards of up to this much, a schedule waits for the clock, so that no time fires
// twice. A larger step is no adjustment: one of the two readings was a wrong date.
constexpr std::chrono::days kLongestWait{30};
constexpr Millis kRestartAgain{1'000};
constexpr std::chrono::minutes kTellRestartAgain{1};

}  // namespace

void Scheduler::follow_clock(Turn& turn) {
  if (digest_ == 0) return looked_at_.reset();  // Removed schedules have no times.
  const auto before = std::exchange(looked_at_, turn.wall);
  if (before && turn.wall > *before + kStoodStill) doubt();
  if (before && turn.wall > *before + kMetWithin) note_absence(turn.wall);
  if (before && turn.wall >= *before) return;
  back_at_ = std::min(back_at_, turn.wall);
  for (auto& [store, heard] : heard_at_) heard = std::min(heard, turn.wall);
  bool told = false;
  for (auto& [name, entry] : entries_) {
    arm(entry);  // A postponed schedule would otherwise wait until its wake-up time comes again.
    const bool waits = entry.role != Role::kNone && entry.floor() > turn.wall + kFarAhead &&
                       !is_stranded(entry, turn.wall);
    if (waits && !std::exchange(told, true))
      turn.note(LogCode::warning("schedule.waits_for_clock"),
                "schedule " + name + " (and possibly others): " + clock_remark(entry, turn.wall));
  }
}

// Whether the schedule has come so far beyond `now` that it does not wait for the clock.
bool Scheduler::is_stranded(const Entry& entry, WallTime now) {
  return now >= kClockIsSet && entry.floor() > now + kLongestWait;
}

// Marks only ever rise, and the other nodes have copies. A new `born` makes every node discard
// its copy. `entry` does not survive that.
void Scheduler::restart(Turn& turn, Entry& entry) {
  const Mark before = *entry.mark;
  Record record = entry.record;
  record.born = random_.next();
  record.since = turn.wall;
  record.reached = entry.floor();
  const auto kept = put(turn, before.name, record, random_id<wire::ChangeId>(random_));
  if (turn.mono >= tell_restart_at_) {
    tell_restart_at_ = turn.mono + kTellRestartAgain;
    turn.note(LogCode::warning("schedule.clock_went_back"),
              "schedule " + before.name + " (and possibly others) had already reached " +
                  format_rfc3339(record.reached) + ", but the clock shows " +
                  format_rfc3339(turn.wall) +
                  ". Either a clock was ahead earlier, or this node's clock is behind. " +
                  (kept ? "The schedule continues from the present time"
                        : "The schedule cannot continue: " + kept.error().message));
  }
  if (!kept) return arm(entry, turn.wall + kRestartAgain);
  Mark& mark = *entries_.at(before.name).mark;
  std::tie(mark.last, mark.outcome, mark.counts) =
      std::tie(before.last, before.outcome, before.counts);
  marks_.changed(mark, true);
}

std::string Scheduler::clock_remark(const Entry& entry, WallTime now) {
  const std::string cause = "a clock was ahead earlier, or this node's clock is behind: ";
  if (is_stranded(entry, now))
    return cause +
           "the node that fires the schedule follows its own clock, and does not wait until " +
           format_rfc3339(entry.floor());
  return cause + "nothing fires until " + format_rfc3339(entry.floor()) +
         ", unless you remove the schedule and then resume it";
}

}  // namespace headrace::schedule
