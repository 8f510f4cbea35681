#include "core/outbox/line.h"

#include <cmath>

#include "core/call/event_row.h"
#include "core/store/quarantine.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

constexpr std::size_t kHandBytes = 2 * limits::kStreamWindowBytes;
constexpr std::size_t kHandsBytes = 64 << 20;  // For all lines. Beyond it, each caches one chunk.
constexpr std::size_t kReadAtOnce = 1 << 20;
constexpr Millis kReadAgain{10'000}, kTellEvery{10'000};
// Time for a node that has started to meet the other nodes, and for its program to register.
constexpr Millis kLeastGrace{2'000}, kGrace{60'000};
constexpr std::string_view kBecameDead = "became DEAD";

std::size_t weight(const Chunk& chunk) { return sizeof chunk + chunk.data.size(); }
bool is_large(const Chunk& chunk) { return chunk.data.size() > 2 * limits::kBatchBytes; }

}  // namespace

Line::Line(Lines& lines, const FoundLine& found)
    : lines_(lines),
      name_(found.name),
      head_(found.head),
      label_(name_.name),
      written_(head_.tail),
      sealed_(head_.tail),
      synced_(head_.tail) {  // Nothing leaves a node before the opening of its store is synced.
  wake();
  if (found.rebuilt) {
    changed_ = true;
    lines_.changed_.push_back(this);
  }
}

void Line::wake() {
  if (!std::exchange(woken_, true)) lines_.woken_.push_back(this);
}

void Line::wake_at(MonoTime when) {
  if (timer_ && (*timer_)->first <= when) return;
  if (timer_) lines_.timers_.erase(*timer_);
  timer_ = lines_.timers_.emplace(when, this);
}

void Line::step(Turn& turn) {
  woken_ = false;
  shed(turn);
  move(turn);
  read_ahead(turn);
  purge_in_time(turn);
  tell(turn);
}

// --- Writing.

Head& Line::change(Turn& turn, Level level) {
  turn.batch(level);
  if (!std::exchange(changed_, true)) lines_.changed_.push_back(this);
  return head_;
}

void Line::append(Turn& turn, BytesView row) {
  // The head goes first, so rows without a head mean damage, and never a crash.
  if (head_.tail == 0) put_row(turn.batch(Level::kDisk), name_.key(LineName::Part::kHead), head_);
  if (open_.data.size() + row.size() > limits::kBatchBytes) put_chunk(turn);
  open_.starts.push_back(static_cast<std::uint32_t>(open_.data.size()));
  wire::Writer(open_.data).bin(row);
  ++change(turn, Level::kDisk).tail;
  head_.bytes += row.size();
}

void Line::put_chunk(Turn& turn) {
  if (!open_.readable()) return;
  Chunk chunk = std::exchange(open_, {});
  chunk.first = written_ + 1;
  chunk.last = written_ = head_.tail;
  chunk.stamp = lines_.time(turn.mono);
  chunk.put(turn.batch_with_room(Level::kDisk, chunk.data.size()), name_);
  const bool next = (hand_.empty() ? head_.done : hand_.back().last) + 1 == chunk.first;
  if (next && (hand_.empty() || wants(0))) keep(std::move(chunk));
}

void Line::seal(Turn& turn) {
  changed_ = false;
  put_chunk(turn);
  put_row(lines_.closing_, name_.key(LineName::Part::kHead), head_);
  if (std::exchange(sealed_, written_) == written_) return;
  turn.when(turn.after(Level::kDisk), [this, last = written_](Turn&) {
    synced_ = last;
    wake();
  });
}

// --- The read-ahead cache.

bool Line::stands_still() const {
  return !shedding_ && !missed_ && (!present_ || head_.paused || bound_ <= head_.done);
}

bool Line::wants(std::size_t bytes) const {
  return !stands_still() && hand_bytes_ + bytes < kHandBytes && lines_.at_hand_ < kHandsBytes;
}

void Line::keep(Chunk chunk) {
  hand_bytes_ += weight(chunk);
  lines_.at_hand_ += weight(chunk);
  hand_.push_back(std::move(chunk));
}

void Line::forget(const Chunk& chunk) {
  hand_bytes_ -= weight(chunk);
  lines_.at_hand_ -= weight(chunk);
}

void Line::read_ahead(Turn& turn) {
  if (reading_) return;
  const bool still = stands_still();
  while (still && !hand_.empty() && (hand_.size() > 1 || is_large(hand_.front()))) {
    stamp_ = hand_.front().stamp;
    forget(hand_.back());
    hand_.pop_back();
  }
  if (still && stamp_) return;
  const Number first = (hand_.empty() ? head_.done : hand_.back().last) + 1;
  const std::size_t bytes = wants(kReadAtOnce) ? kReadAtOnce : 0;
  if (first > written_ || (bytes == 0 && !hand_.empty())) return;
  if (turn.mono < read_at_) return wake_at(read_at_);
  reading_ = true;
  lines_.at_hand_ += bytes;
  turn.read([this, name = name_, first, last = written_, bytes, still](const Snapshot& store) {
    auto read =
        std::make_shared<Result<std::vector<Chunk>>>(read_chunks(store, name, first, last, bytes));
    std::optional<Micros> stamp;
    if (still && *read && is_large((*read)->front())) {
      stamp = (*read)->front().stamp;
      (*read)->clear();
    }
    return [this, read, bytes, stamp](Turn& later) {
      stamp_ = stamp;
      reading_ = false;
      lines_.at_hand_ -= bytes;
      wake();
      if (*read) {
        for (Chunk& chunk : **read) keep(std::move(chunk));
        return unread_.clear();
      }
      later.found_damage();
      read_at_ = later.mono + kReadAgain;
      const auto why = fit_text("its stored events cannot be read: " + read->error().message,
                                limits::kErrorBytes);
      if (std::exchange(unread_, why) != why)
        later.note(LogCode::warning("durable.read_failed"), label_ + ": " + why);
    };
  });
}

BytesView Line::row(Number number) const {
  if (number == unreadable_ && has_unreadable_row()) return {};
  auto at = hand_.begin();
  if (at != hand_.end() && at->last < number)
    at = std::ranges::lower_bound(hand_, number, {}, &Chunk::last);
  missed_ |= at == hand_.end();
  return at != hand_.end() && at->readable() ? at->row(number) : BytesView{};
}

// --- Leaving.

Number Line::last_free(MonoTime now) {
  if (now < retry_at_) wake_at(retry_at_);
  if (now < retry_at_ || !present_ || head_.paused || head_.drop_to > head_.done) return 0;
  return std::min({synced_, bound_, head_.front.attempts > 0 ? head_.done + 1 : kLastNumber});
}

// `done` must be in the first cached chunk.
void Line::advance(Turn& turn, Number done) {
  change(turn).bytes -= std::min(head_.bytes, row(done).size());
  head_.done = done;
  stamp_.reset();
  missed_ = false;
  if (done == head_.tail) head_.bytes = 0;  // The size of damaged rows is unknown.
  if (head_.front.attempts + head_.front.crashes > 0) head_.front = {};
  retry_at_ = {};
  if (done < hand_.front().last) return;
  lines_.closing_.erase(name_.key(LineName::Part::kChunk, done));
  forget(hand_.front());
  hand_.pop_front();
  if (!hand_.empty() && !hand_.front().readable()) wake();
}

void Line::pass(Turn& turn, RowState as) {
  if (as == RowState::kDead ||
      (options_.keep_sent > Millis{0} && !EventRow::is_replayed(row(head_.done + 1))))
    shelve(turn, as, row(head_.done + 1));
  if (as == RowState::kDead) {
    ++untold_[kBecameDead];
    last_error_ = head_.front.error;
    head_.paused |= options_.freeze;
  } else {
    ++head_.counts.sent;
  }
  advance(turn, head_.done + 1);
}

void Line::charge(Turn& turn, std::string_view error, bool for_good) {
  Head::Front& front = change(turn).front;
  front.error = fit_text(error, limits::kErrorBytes);
  front.doomed = ++front.attempts >= options_.max_attempts || for_good;
  if (front.doomed) return;
  using Exact = std::chrono::duration<double>;
  const Exact doubled =
      options_.backoff * std::exp2(std::min<std::uint64_t>(front.attempts - 1, 64));
  const auto pause =
      std::min<Exact>(doubled, options_.max_backoff) * (0.75 + lines_.random_.unit() / 2);
  retry_at_ = turn.mono + std::chrono::ceil<Micros>(pause);
}

// Why the first row has expired, or null.
const char* Line::why_expired(Turn& turn) {
  if (present_ || name_.name == kTransfers) return nullptr;
  const auto share = lines_.share_of_disk(options_.disk_percent);
  const bool heavy = options_.drop_oldest && share > 0 && head_.bytes > share;
  if (!heavy && options_.expires >= kLongestDuration) return nullptr;
  const MonoTime now = turn.mono;
  const Micros time = lines_.time(now);
  lines_.uptime().keep_saved(turn, time);
  const Millis expires = std::min(options_.expires, kLongestDuration);
  const auto age = std::clamp<Micros>(lines_.uptime().since(front_stamp(), time), {}, expires);
  const auto due = std::max<MonoTime>(*absent_since_ + std::clamp(expires, kLeastGrace, kGrace),
                                      heavy ? now : now + (expires - age));
  if (now >= due) {
    return heavy
               ? "dropped, because the receiver was absent and the backlog exceeded `disk_percent`"
               : "dropped, because they were older than `expires` and the receiver was absent";
  }
  wake_at(std::min<MonoTime>(due, now + Uptime::kSaveEvery));
  return nullptr;
}

void Line::shed(Turn& turn) {
  if (!present_ && !absent_since_) absent_since_ = turn.mono;
  if (stamp_) shedding_ = head_.done < head_.drop_to || why_expired(turn) != nullptr;
  while (!hand_.empty()) {
    const Chunk& chunk = hand_.front();
    if (chunk.readable() && head_.done < head_.stream.moved_to) {
      shedding_ = true;
      advance(turn, head_.done + 1);
      continue;
    }
    if (!chunk.readable() && name_.name == kTransfers && chunk.last > head_.drop_to) {
      unreadable_ = chunk.last;
      shedding_ = false;
      return turn.found_damage();
    }
    const char* why = !chunk.readable() ? "lost to damage in the store"
                      : head_.done < head_.drop_to
                          ? "dropped by an operator, or because the registration was removed"
                          : why_expired(turn);
    shedding_ = why != nullptr;
    if (!shedding_) return;
    const auto count = chunk.readable() ? 1 : chunk.last - head_.done;
    if (!chunk.readable()) {
      turn.found_damage();
      head_.counts.unreadable += count;
    }
    if (!chunk.damaged.empty()) {
      quarantine(lines_.closing_, name_.key(LineName::Part::kChunk, chunk.last), chunk.damaged,
                 "rows of " + label_ + " are damaged");
    }
    head_.counts.dropped += count;
    untold_[why] += count;
    advance(turn, head_.done + count);
  }
}

void Line::tell(Turn& turn) {
  if (untold_.empty() || name_.name == kTransfers || (shedding_ && reading_)) return;
  if (turn.mono < tell_at_) return wake_at(tell_at_);
  tell_at_ = turn.mono + kTellEvery;
  for (const auto& [what, count] : std::exchange(untold_, {})) {
    turn.note(LogCode::warning("durable.events_not_delivered"),
              label_ + ": " + std::to_string(count) + (count == 1 ? " event " : " events ") +
                  std::string(what) + (what == kBecameDead ? ": " + last_error_ : ""));
  }
}

// --- Operating.

void Line::set_options(std::string label, const DurableOptions& options) {
  label_ = std::move(label);
  options_ = options;
  purge_at_ = {};
  wake();
}

void Line::set_present(bool present) {
  if (std::exchange(present_, present) != present) absent_since_.reset();
  missed_ = false;
  wake();
}

void Line::set_bound(Number last, const char* why) {
  bound_ = last;
  bound_for_ = why;
  wake();
}

void Line::pause(Turn& turn, bool paused) {
  change(turn, Level::kDisk).paused = paused;
  wake();
}

void Line::nudge() {
  retry_at_ = read_at_ = {};
  wake();
}

std::uint64_t Line::drop(Turn& turn) {
  const auto count = pending();
  if (count > 0) change(turn, Level::kDisk).drop_to = head_.tail;
  if (head_.replay.runs())
    change(turn, Level::kDisk).replay.abort("the pending events were dropped");
  wake();
  return count;
}

void Line::part_with(Turn& turn, Number last) {
  Head& mine = change(turn, Level::kDisk);
  mine.stream.moved_to = std::min(last, mine.tail);
  mine.drop_to = std::max(mine.drop_to, mine.stream.moved_to);
  wake();
}

void Line::set_generation(Turn& turn, std::uint64_t generation) {
  if (head_.generation == generation) return;
  const auto before = std::exchange(change(turn).generation, generation);
  if (before == 0 || before > generation)
    return;  // One of the two stores has lost the generation. Nobody removed the registration.
  drop(turn);
  head_.paused = false;
}

std::string Line::why() const {
  if (has_unreadable_row()) return "its stored row cannot be read";
  if (head_.paused)
    return options_.freeze && head_.counts.dead > 0 ? "frozen after a DEAD event" : "paused";
  if (bound_ <= head_.done) return bound_for_;
  if (!present_)
    return name_.kind == LineName::Kind::kInbox ? "no callback is registered"
                                                : "its node is offline";
  return head_.front.attempts > 0 ? "failing: " + head_.front.error : unread_;
}

DestinationInfo Line::info(MonoTime now) const {
  const Head::Counts& counts = head_.counts;
  const Number gone = std::max(head_.done, head_.stream.moved_to);
  DestinationInfo info{.name = name_.name,
                       .node = name_.node,
                       .inbox = name_.kind == LineName::Kind::kInbox,
                       .paused = head_.paused,
                       .why = why(),
                       .pending = pending(),
                       .pending_bytes = head_.bytes,
                       .attempts = head_.front.attempts,
                       .dead = counts.dead,
                       .sent = counts.sent,
                       .dropped = counts.dropped + (head_.tail - gone - pending()),
                       .unreadable = counts.unreadable,
                       .skipped = counts.skipped,
                       .diverged = counts.diverged,
                       .lost = counts.lost};
  if (pending() > 0 && (stamp_ || !hand_.empty()))
    info.oldest = std::max(lines_.time(now) - front_stamp(), Micros{0});
  return info;
}

}  // namespace headrace::outbox
