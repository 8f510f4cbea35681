#include "core/outbox/inbox.h"

#include "core/base/text.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

constexpr std::uint64_t kMostAtOnce = 2'048;
constexpr Millis kBehindSuspect{50};

}  // namespace

void Inbox::take_back(Turn& turn, bool crashed) {
  if (head().inbox.running_to <= head().done) return;
  Head& mine = change(turn);
  const Number last = std::exchange(mine.inbox.running_to, 0);
  if (!crashed) return;
  mine.inbox.alone_to = std::max(mine.inbox.alone_to, last);
  if (last == mine.done + 1 && ++mine.front.crashes >= limits::kDurableCrashes)
    charge(turn,
           "the program crashed " + std::to_string(mine.front.crashes) +
               " times while its callback handled this event",
           true);
}

void Inbox::offer(Turn& turn, const Registered& registration, const EventRow& event,
                  BytesView row) {
  const Wanted& wanted = registration.record.wanted;
  bool yes = event.has(EventRow::kChosen) ? wanted.phase : registration.selects(event);
  // The interval uses the events' own times, because a backlog arrives all at once.
  if (yes && wanted.every > Micros{0}) {
    const auto time = std::max(event.time, WallTime{});
    const auto& last = head().inbox.last_yes;
    yes = !last || std::chrono::abs(time - *last) >= wanted.every;
    if (yes) change(turn).inbox.last_yes = time;
  }
  if (wanted.count) {
    Head::OfInbox& mine = change(turn).inbox;
    mine.spent = ++mine.evaluated >= *wanted.count;
  }
  if (yes == wanted.phase) append(turn, row);
}

void Inbox::count_anew(Turn& turn) {
  Head::OfInbox& mine = change(turn).inbox;
  mine.evaluated = 0;
  mine.spent = false;
  mine.last_yes.reset();
}

void Inbox::handled(std::uint64_t count, std::optional<std::string> error, bool give_up) {
  HEADRACE_CHECK(busy());
  handled_ = count;
  error_ = std::move(error);
  give_up_ = give_up;
  at_once_ = std::clamp<std::uint64_t>(std::max(2 * count, at_once_ / 2), 1, kMostAtOnce);
  wake();
}

// Returns false if the outcome cannot be recorded yet. Rows may have been dropped meanwhile.
bool Inbox::record_outcome(Turn& turn) {
  if (!handled_) return false;
  const Number next = first_ + *handled_;
  while (head().done + 1 < next) {
    if (row(head().done + 1).empty()) return false;
    pass(turn, RowState::kSent);
  }
  if (error_ && head().done + 1 == next) charge(turn, *error_, give_up_);
  change(turn).inbox.running_to = first_ = 0;
  handled_.reset();
  if (lines().suspect == this) lines().suspect = nullptr;
  return true;
}

void Inbox::replay(Turn& turn, const EventId& id, WallTime since, Replayed done) {
  if (id != head().replay.id) {
    if (head().replay.runs())
      return done(turn, fail(Code::kInUse, label() + " is still queueing an earlier replay"));
    answer_replay(turn);
    change(turn, Level::kDisk).replay = {id, since, head().purged, head().done};
  }
  replay_callers_.push_back(std::move(done));
  wake();
}

void Inbox::set_room(bool room) {
  if (std::exchange(room_, room) != room) wake();
}

void Inbox::continue_replay(Turn& turn) {
  const Head::Replay& replay = head().replay;
  if (!replay.runs()) return answer_replay(turn);
  if (reads_replay_ || !room_) return;
  reads_replay_ = true;
  look(turn, RowState::kSent, replay.after, [this, id = replay.id](Turn& later, Result<Page> page) {
    reads_replay_ = false;
    wake();
    if (id != head().replay.id || !head().replay.runs() || !room_) return;
    if (page) return replay_page(later, *page);
    change(later, Level::kDisk).replay.abort(page.error().message);
    later.found_damage();
    later.note(LogCode::warning("durable.replay_failed"), describe_failed_replay());
  });
}

void Inbox::replay_page(Turn& turn, Page& page) {
  Head::Replay& replay = change(turn, Level::kDisk).replay;
  call::ReplayReport& report = replay.report;
  for (ArchivedRow& one : page.rows) {
    if (one.number > replay.last) break;
    const auto event = one.damaged ? std::nullopt : EventRow::read(one.row);
    if (!event) {
      turn.found_damage();
      ++report.damaged;
      continue;
    }
    report.oldest = std::min(report.oldest.value_or(event->time), event->time);
    if (event->time < replay.since) continue;
    EventRow::set(one.row, EventRow::kReplayed);
    append(turn, one.row);
    ++report.count;
  }
  replay.after = page.next != 0 ? page.next : replay.last;
}

std::string Inbox::describe_failed_replay() const {
  const Head::Replay& replay = head().replay;
  return "the replay of " + label() + " has ended after " + count_of(replay.report.count, "event") +
         ", which the callback may have handled: " + replay.failure;
}

void Inbox::answer_replay(Turn& turn) {
  if (replay_callers_.empty()) return;
  Result<call::ReplayReport> answer = head().replay.report;
  if (!head().replay.failure.empty())
    answer = fail(Code::kOutcomeUnknown, describe_failed_replay());
  for (const Replayed& done : std::exchange(replay_callers_, {})) done(turn, answer);
}

void Inbox::move(Turn& turn) {
  continue_replay(turn);
  if (busy() && !record_outcome(turn)) return;
  if (head().front.doomed) {
    if (row(head().done + 1).empty()) return;
    pass(turn, RowState::kDead);
  }
  const Number first = head().done + 1;
  const Number last = std::min(last_free(turn.mono),
                               first <= head().inbox.alone_to ? first : head().done + at_once_);
  Bytes rows;
  Number next = first;
  for (; next <= last && rows.size() < limits::kChunkBytes; ++next) {
    const auto one = row(next);
    if (one.empty()) break;
    wire::Writer(rows).bin(one);
  }
  if (rows.empty()) return;
  if (head().front.crashes > 0) {
    if (lines().suspect != nullptr) return wake_at(turn.mono + kBehindSuspect);
    lines().suspect = this;
  }
  first_ = first;
  change(turn).inbox.running_to = next - 1;
  turn.act(HandleRows{name().name, std::move(rows), head().front.attempts}, turn.after(Level::kOs));
}

}  // namespace headrace::outbox
