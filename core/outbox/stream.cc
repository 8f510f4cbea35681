#include "core/outbox/stream.h"

#include "core/base/backoff.h"
#include "core/wire/blob.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

constexpr Backoff kAckTimeouts{Millis{500}, Millis{4'000}};

}  // namespace

void Stream::append(Turn& turn, BytesView row) {
  Line::append(turn, row);
  if (!lives_.empty() && lives_.rbegin()->second == lines().life()) return;
  WriteBatch& batch = lines().closing(turn, Level::kDisk);
  Bytes body;
  wire::Writer(body).u64(lives_[head().tail] = lines().life());
  record::put(batch, name().key(LineName::Part::kLife, head().tail), kRowVersion, body);
  while (lives_.size() > limits::kStreamMemory &&
         std::next(lives_.begin())->first <= head().stream.acked) {
    batch.erase(name().key(LineName::Part::kLife, lives_.begin()->first));
    lives_.erase(lives_.begin());
  }
}

void Stream::append_transfer(Turn& turn, BytesView row, std::uint64_t jobs) {
  append(turn, row);
  change(turn).stream.jobs_under_way = jobs;
}

void Stream::share_with(Turn& turn, const NodeId& node) {
  Head& mine = change(turn);
  mine.stream.namesake = node;
  mine.stream.shared_after = mine.tail;
}

void Stream::restart_sharing(Turn& turn) {
  if (const NodeId node = head().stream.namesake; !node.is_zero()) share_with(turn, node);
}

Position Stream::position(Number number) const {
  const auto next = lives_.upper_bound(number);
  return {next == lives_.begin() ? 0 : std::prev(next)->second, number};
}

Number Stream::end_of_life(Number number) const {
  const auto next = lives_.upper_bound(number);
  return next == lives_.end() ? head().tail : next->first - 1;
}

void Stream::meet(bool there, bool held) {
  phase_ = held ? Phase::kHeld : Phase::kClosed;
  silences_ = 0;
  set_present(there || held);  // Rows must not expire while they may not be sent.
}

void Stream::nudge() {
  Line::nudge();
  if (phase_ == Phase::kOpening || told_.window == 0) asked_ = MonoTime::min();
}

std::string Stream::why() const {
  if (auto why = Line::why(); !why.empty()) return why;
  if (silences_ > 1) return "its node does not answer";
  return pending() > 0 && phase_ == Phase::kOpen ? told_.closed : "";
}

// A receiver that has passed a row has also passed all earlier rows.
Number Stream::last_passed(const Ack& ack) const {
  std::map<Epoch, Number> passed{{ack.mark.epoch, ack.mark.number}};
  for (const auto& [epoch, number] : ack.passed) passed[epoch] = std::max(passed[epoch], number);
  for (auto life = lives_.rbegin(); life != lives_.rend(); ++life) {
    const auto at = passed.find(life->second);
    if (at != passed.end() && at->second >= life->first)
      return std::min(at->second, end_of_life(life->first));
  }
  return ack.mark.number <= head().tail && ack.mark == position(ack.mark.number) ? ack.mark.number
                                                                                 : 0;
}

void Stream::on_ack(const Now& now, Ack ack) {
  if (ack.sender != lines().life()) return;
  const bool same_life = ack.receiver == told_.receiver;
  if (same_life && ack.counter <= told_.counter) return;
  if (phase_ == Phase::kOpening && ack.nonce == nonce_) {
    phase_ = Phase::kOpen;
    passed_ = last_passed(ack);
    rewind();
    asked_ = now.mono;
  } else if (phase_ != Phase::kOpen || !same_life) {
    return;
  } else if (ack.mark != told_.mark) {
    const Number number = ack.mark.number;
    const bool ours = number <= head().tail && ack.mark == position(number);
    if (!ours) phase_ = Phase::kClosed;
    passed_ = number;
    asked_ = now.mono;
  }
  silences_ = 0;
  told_ = std::move(ack);
  wake();
}

// Treats all rows in flight as lost.
void Stream::rewind() {
  ++round_;
  sent_ = flying_ = 0;
  flights_.clear();
}

void Stream::open(Turn& turn, std::optional<Rejoin> rejoin) {
  // A repeated Open keeps its nonce, or else a slow answer would never be accepted.
  if (std::exchange(phase_, Phase::kOpening) != Phase::kOpening) ++nonce_;
  asked_ = turn.mono;
  const auto after = rejoin ? turn.after(Level::kDisk) : After{};
  turn.send(name().node, wire::Lane::kData,
            to_message(Open{lines().life(), name().name, nonce_, head().stream.acked,
                            std::move(rejoin), head().generation}),
            after);
}

void Stream::move(Turn& turn) {
  if (!present() || phase_ == Phase::kHeld || head().tail == 0) return;
  if (phase_ == Phase::kClosed) open(turn);
  if (phase_ == Phase::kOpen) {
    if (!settle(turn)) return;
    told_.mark == position(head().stream.acked) ? pump(turn) : rejoin(turn);
  }
  const Number acked = head().stream.acked;
  if (phase_ == Phase::kOpen && (told_.window == 0 ? head().tail : sent_) <= acked) return;
  const auto due = [this] { return asked_ + kAckTimeouts.after_pauses(silences_); };
  if (turn.mono >= due()) {
    ++silences_;
    open(turn);
  }
  wake_at(due());
}

// Counts the skipped rows in a range that lies within one epoch.
std::uint64_t Stream::skipped(Number first, Number last) const {
  std::uint64_t count = 0;
  for (const Range& range : told_.skipped) {
    if (range.first <= last && range.last >= first && range.epoch == position(first).epoch)
      count += std::min(range.last, last) - std::max(range.first, first) + 1;
  }
  return std::min(count, last - first + 1);
}

// Removes the rows that the receiver has passed. Returns false if some must be read first.
bool Stream::settle(Turn& turn) {
  while (head().stream.acked < passed_) {
    const Number first = head().stream.acked + 1;
    if (first <= head().done) {  // These rows were dropped here, but some may have arrived before.
      Head& mine = change(turn);
      const Number last = mine.stream.acked = std::min({mine.done, passed_, end_of_life(first)});
      const auto stored = std::min(last - first + 1 - skipped(first, last), mine.counts.dropped);
      mine.counts.dropped -= stored;
      mine.counts.sent += stored;
      continue;
    }
    if (row(first).empty()) return false;
    const bool dead = skipped(first, first) > 0;
    if (dead && !head().front.doomed) charge(turn, "skipped before a store was restored", true);
    if (settled_) settled_(turn, dead ? std::optional(head().front.error) : std::nullopt);
    pass(turn, dead && !settled_ ? RowState::kDead : RowState::kSent);
    Head::OfStream& stream = change(turn).stream;
    stream.acked = first;
    if (!dead) stream.jobs += stream.jobs_under_way;
    stream.jobs_under_way = 0;
  }
  for (; !flights_.empty() && flights_.front().first <= passed_; flights_.pop_front())
    flying_ -= flights_.front().second;
  return true;
}

void Stream::rejoin(Turn& turn) {
  Head& mine = change(turn, Level::kDisk);
  const Number acked = mine.stream.acked;
  Rejoin rejoin{told_.receiver, told_.mark, position(acked), acked - passed_};
  rejoin.jobs = mine.stream.jobs;
  // A mark that release 0.2 has stored has no count of jobs.
  if (rejoin.count > 0 && (told_.jobs > 0 || told_.mark.number == 0))
    rejoin.lost_jobs = rejoin.jobs - std::min(rejoin.jobs, told_.jobs);
  for (Number first = passed_ + 1; first <= acked; first = rejoin.lost.back().last + 1) {
    if (rejoin.lost.size() == limits::kStreamMemory) rejoin.lost.erase(rejoin.lost.begin());
    rejoin.lost.push_back({position(first).epoch, first, std::min(acked, end_of_life(first))});
  }
  if (!std::exchange(mine.stream.rejoining, true)) {
    ++mine.counts.diverged;
    mine.counts.lost += rejoin.count;
    turn.note(LogCode::warning("durable.stream_diverged"),
              label() + " has diverged: " + describe(rejoin));
  }
  open(turn, std::move(rejoin));
}

std::string Stream::describe(const Rejoin& rejoin) const {
  const std::string what = name().name == kTransfers ? "jobs" : "events";
  if (rejoin.count == 0) {
    return "this node's store was restored from an older copy, and lacks " + what +
           " that the receiver already has";
  }
  const auto lost = name().name == kTransfers ? rejoin.lost_jobs : rejoin.count;
  return "its store was restored from an older copy, and lacks " +
         (lost > 0 ? std::to_string(lost) + ' ' : "") + what + " that it had been sent";
}

Rows Stream::next_rows() const {
  return {lines().life(),      name().name,     told_.receiver,           round_,
          head().stream.acked, position(sent_), position(sent_ + 1).epoch};
}

void Stream::pump(Turn& turn) {
  const Number acked = head().stream.acked;
  if (head().stream.rejoining) change(turn).stream.rejoining = false;
  if (const auto refusal = std::exchange(told_.refusal, {}); refusal && refusal->round == round_) {
    if (acked == head().done && acked < head().tail) charge(turn, refusal->why, refusal->for_good);
    rewind();
  }
  if (told_.window == 0) return;
  sent_ = std::max(sent_, acked);
  if (sent_ == acked) asked_ = turn.mono;
  if (acked < head().done || head().front.doomed) {
    if (sent_ > acked) return;
    Rows skip = next_rows();
    sent_ = std::clamp(head().done, acked + 1, end_of_life(acked + 1));
    skip.skip = sent_ - acked;
    skip.moved = sent_ <= head().stream.moved_to;
    change(turn, Level::kDisk);
    return turn.send(name().node, wire::Lane::kData, to_message(std::move(skip)),
                     turn.after(Level::kDisk));
  }
  const auto send = [&](Bytes message) {
    turn.send(name().node, wire::Lane::kData, std::move(message));
  };
  const call::Cut cut = [&](BytesView large) {
    const auto blob = turn.next_blob();
    wire::cut_blob(blob, large, limits::kChunkBytes, send);
    return blob;
  };
  for (const Number last = last_free(turn.mono); sent_ < last && flying_ < told_.window;) {
    Rows next = next_rows();
    const Number end = std::min(last, end_of_life(sent_ + 1));
    for (; sent_ < end && next.rows.size() < limits::kBatchBytes; ++sent_) {
      const auto one = row(sent_ + 1);
      if (one.empty()) break;
      wire::Writer(next.rows).bin(one);
    }
    if (next.rows.empty()) return;
    next.jobs = head().stream.jobs + head().stream.jobs_under_way;
    flying_ += flights_.emplace_back(sent_, next.rows.size()).second;
    send(to_message(std::move(next), &cut));
  }
}

}  // namespace headrace::outbox
