#include "core/outbox/marks.h"

#include "core/call/event_row.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/node.h"

namespace headrace::outbox {
namespace {

// A stream's history seldom changes, so it has its own row.
constexpr char kMarkRow = 'm', kPastRow = 'p';

template <typename T>
void remember(std::vector<T>& all, const T& newest, std::size_t most) {
  if (all.size() >= most) all.erase(all.begin());
  all.push_back(newest);
}

}  // namespace

void Marks::Past::pass(const Position& position) {
  const auto at =
      std::ranges::find(passed.rbegin(), passed.rend(), position.epoch, &Position::epoch);
  if (at == passed.rend()) return remember(passed, position, limits::kStreamMemory);
  at->number = std::max(at->number, position.number);
}

void Marks::Past::skip(const Range& range) {
  pass({range.epoch, range.last});
  if (skipped.empty() || skipped.back().epoch != range.epoch ||
      skipped.back().last + 1 != range.first)
    return remember(skipped, range, limits::kStreamMemory);
  skipped.back().last = range.last;
}

Number Marks::Past::passed_in(Epoch epoch) const {
  const auto at = std::ranges::find(passed.rbegin(), passed.rend(), epoch, &Position::epoch);
  return at == passed.rend() ? 0 : at->number;
}

Result<void> Marks::open(Turn& turn, const Snapshot& store) {
  const Bytes space(keys::space(keys::Space::kMark).view());
  auto walked = walk(store, space, space, [&](BytesView key, BytesView value) {
    constexpr std::size_t kNodeBytes = 16;
    if (key.size() <= kNodeBytes) return true;
    const std::pair name(NodeId::from_raw(key.substr(1, kNodeBytes)),
                         std::string(key.substr(1 + kNodeBytes)));
    const auto read = [&](auto&& row, auto& part) {
      if (call::from_bytes(unsealed(value), row)) return;
      part = {};
      const auto why = "the position in the delivery stream from node " + name.first.hex() +
                       " to " + name.second + " is damaged";
      quarantine(turn.batch(Level::kDisk), space + Bytes(key), value, why);
      turn.note(LogCode::warning("durable.position_damaged"),
                why + ": events that were in transit may be delivered twice");
    };
    End& end = ends_[name];
    key.front() == kMarkRow ? read(MarkRow{end}, end.mark) : read(end.past, end.past);
    return true;
  });
  for (auto& [name, end] : ends_) end.past.pass(end.mark);
  return walked;
}

void Marks::put(Turn& turn, Ends::iterator end, bool with_past) {
  const auto key = [&](char row) {
    return Bytes{static_cast<char>(keys::Space::kMark), row}.append(end->first.first.raw()) +
           end->first.second;
  };
  WriteBatch& batch = lines_.closing(turn, Level::kDisk);
  MarkRow mark{end->second};
  put_row(batch, key(kMarkRow), mark);
  if (with_past) put_row(batch, key(kPastRow), end->second.past);
  wrote_ = true;
}

void Marks::answer(Ends::iterator end) {
  if (!std::exchange(end->second.due, true)) due_.push_back(end);
}

void Marks::tell_all() {
  for (auto end = ends_.begin(); end != ends_.end(); ++end) {
    if (end->second.sender != 0) answer(end);
  }
}

void Marks::on_open(Turn& turn, const NodeId& from, const Open& open, bool rows_follow) {
  if (ends_.size() >= limits::kStreams && !ends_.contains({from, open.name})) return;
  const auto at = ends_.try_emplace({from, open.name}).first;
  End& end = at->second;
  end.sender = open.sender;
  end.nonce = open.nonce;
  end.generation = open.generation;
  end.settled = open.settled;
  end.refusal.reset();
  if (!rows_follow) answer(at);
  const auto& rejoin = open.rejoin;
  if (!rejoin || rejoin->receiver != lines_.life() || rejoin->from != end.mark) return;
  end.mark = rejoin->to;
  end.jobs = rejoin->jobs;
  for (const Range& lost : rejoin->lost) end.past.skip(lost);
  put(turn, at, true);
  taker_.diverged(turn, from, open.name, *rejoin);
}

void Marks::on_rows(Turn& turn, const NodeId& from, const Rows& rows) {
  const auto at = ends_.find({from, rows.name});
  if (at == ends_.end() || rows.receiver != lines_.life() || rows.sender != at->second.sender)
    return;
  End& end = at->second;
  answer(at);
  end.settled = std::max(end.settled, rows.settled);
  if (!taker_.closed(from, rows.name, end.generation).empty() ||
      unsynced_ >= limits::kUnwrittenBytes)
    return;
  if (rows.before != end.mark) return;
  // After a rejoin has moved the mark back, a late duplicate could match the mark again.
  if (rows.before.number < end.past.passed_in(rows.epoch)) return;
  end.refusal.reset();
  if (rows.skip > 0) {
    end.mark = {rows.epoch, rows.before.number + rows.skip};
    end.past.skip({rows.epoch, rows.before.number + 1, end.mark.number});
    put(turn, at, true);
    if (!rows.moved) taker_.skipped(turn, from, rows.name, rows.skip);
    return;
  }
  const bool retried = take(turn, end, rows);
  if (end.mark == rows.before) return;
  end.past.pass(end.mark);
  end.jobs = rows.jobs;
  put(turn, at, retried || rows.epoch != rows.before.epoch);
  unsynced_ += rows.rows.size();
  taken_ += rows.rows.size();
}

// Accepts rows up to the first refusal. Returns whether one of them was a retried DEAD row.
bool Marks::take(Turn& turn, End& end, const Rows& rows) {
  bool retried = false;
  Number number = rows.before.number;
  for (wire::Reader in(rows.rows); !in.at_end() && number < kLastNumber;) {
    const auto row = in.bin(limits::kDurableRowBytes);
    const bool whole = row.size() >= EventRow::kFixedBytes,
               again = whole && EventRow::is_again(row);
    if (!again || std::ranges::count(end.past.again, EventRow::id_of(row)) == 0) {
      end.refusal = whole ? taker_.take(turn, rows.name, row) : Refusal{true, "it cannot be read"};
      if (end.refusal) {
        end.refusal->round = rows.round;
        break;
      }
      if (again) remember(end.past.again, EventRow::id_of(row), limits::kStreamRetries);
      retried |= again;
    }
    end.mark = {rows.epoch, ++number};
  }
  return retried;
}

void Marks::end_turn(Turn& turn) {
  if (due_.empty()) return;
  const auto synced = std::exchange(wrote_, false) ? turn.after(Level::kDisk) : turn.visible();
  if (taken_ > 0)
    turn.when(synced, [this, bytes = std::exchange(taken_, 0)](Turn&) { unsynced_ -= bytes; });
  for (const auto at : due_) {
    End& end = at->second;
    end.due = false;
    const auto closed = taker_.closed(at->first.first, at->first.second, end.generation);
    Ack ack{end.sender,
            at->first.second,
            lines_.life(),
            std::exchange(end.nonce, 0),
            ++acks_,
            end.mark,
            closed.empty() ? limits::kStreamWindowBytes : 0,
            std::string(closed)};
    if (ack.nonce != 0) ack.passed = end.past.passed;
    std::ranges::copy_if(end.past.skipped, std::back_inserter(ack.skipped),
                         [&](const Range& range) { return range.last > end.settled; });
    ack.refusal = end.refusal;
    ack.jobs = end.jobs;
    turn.send(at->first.first, wire::Lane::kControl, to_message(std::move(ack)), synced);
  }
  due_.clear();
}

std::vector<std::uint64_t> Marks::receipts(std::string_view name) const {
  std::vector<std::uint64_t> all;
  for (const auto& [stream, end] : ends_) {
    const auto& skipped = end.past.skipped;
    const bool taken =
        skipped.empty() || end.mark != Position{skipped.back().epoch, skipped.back().last};
    if (stream.second == name && taken) all.push_back(end.mark.receipt());
  }
  return all;
}

}  // namespace headrace::outbox
