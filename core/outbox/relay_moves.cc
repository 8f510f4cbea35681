// Relay: waiting and DEAD events that move to another store, which then delivers them.
//
// The events stay in their stream, which sends nothing, until the other store has taken them.
#include "core/outbox/relay.h"
#include "headrace/limits/queues.h"

namespace headrace::outbox {
namespace {

// Precedes the rows.
struct MovedRows {
  NodeId node{};
  std::string name{};
  std::uint64_t generation = 0;
  Number last = 0;    // In the sender's stream.
  bool dead = false;  // Each row is a MovedDeadRow.

  void fields(auto& f) {
    f.id(node).text(name, limits::kDurableNameBytes).number(generation);
    f.number(last, kLastNumber).later(dead, false);
  }
};

struct MovedDeadRow {
  ArchivedRow shelved{};

  void fields(auto& f) { f.number(shelved.number, kLastNumber).one(shelved); }
};

// Returns false if `events` is malformed.
bool read_moved_rows(BytesView events, MovedRows& moved, std::vector<ArchivedRow>& rows) {
  wire::Reader in(events);
  call::Get::whole(in, moved);
  while (in.ok() && !in.at_end()) {
    MovedDeadRow one;
    if (moved.dead) {
      call::Get::whole(in, one);
    } else {
      one.shelved.row = in.bin(limits::kDurableRowBytes);
    }
    if (one.shelved.row.size() < EventRow::kFixedBytes) return false;
    rows.push_back(std::move(one.shelved));
  }
  return in.ok();
}

// Empty if the first row cannot move.
Bytes encode_dead_rows(const Line& line, Page page) {
  MovedRows moved{line.name().node, line.name().name, line.head().generation, 0, true};
  Bytes rows;
  for (ArchivedRow& one : page.rows) {
    if (one.damaged || one.number > kAdoptedRows) break;
    if (!rows.empty() && rows.size() + one.row.size() > limits::kParcelBytes) break;
    moved.last = one.number;
    rows += call::to_bytes(MovedDeadRow{std::move(one)});
  }
  return rows.empty() ? rows : call::to_bytes(std::move(moved)) + rows;
}

Bytes encode_moved_rows(const Line& line, const Page& page) {
  if (line.head().paused) return {};  // The pause has begun during the read.
  MovedRows moved{line.name().node, line.name().name, line.head().generation};
  Bytes rows;
  for (const ArchivedRow& one : page.rows) {
    if (one.number <= line.head().tail - line.pending()) continue;  // It has left meanwhile.
    if (!rows.empty() && rows.size() + one.row.size() > limits::kParcelBytes) break;
    wire::Writer(rows).bin(one.row);
    moved.last = one.number;
  }
  return rows.empty() ? rows : call::to_bytes(std::move(moved)) + rows;
}

}  // namespace

// The events for this node's own registrations go to an inbox on the same disk, so they stay.
// A paused stream stays too. The other store has one stream for all hosts, which must keep flowing.
bool Relay::may_move(const Stream& stream) const {
  const LineName& name = stream.name();
  return running_ && !stream.head().paused && name.node != config_.self &&
         registrations_.find(name.node, name.name) != nullptr && !unreadable_.contains(&stream);
}

bool Relay::has_dead_to_move(const Stream& stream) const {
  return stream.head().counts.dead > 0 && may_move(stream) && !unreadable_dead_.contains(&stream);
}

std::uint64_t Relay::events_to_move() const {
  std::uint64_t count = 0;
  for (const auto& [to, stream] : streams_) {
    if (may_move(*stream)) count += stream->pending();
    if (has_dead_to_move(*stream)) count += stream->head().counts.dead;
  }
  return count;
}

void Relay::set_moving(Stream* stream) {
  for (Stream* changed : {std::exchange(moving_, stream), stream}) {
    if (changed != nullptr) bound(*changed);
  }
}

// A stream that flows is left alone, because a move can repeat the events that are in transit.
bool Relay::pack_events(Turn& turn, std::function<void(Turn&, Bytes)> packed) {
  if (moving_ == nullptr || moving_->pending() == 0 || !may_move(*moving_)) {
    set_moving(nullptr);
    const auto stalled = std::ranges::find_if(streams_, [this](const auto& one) {
      return one.second->pending() > 0 && may_move(*one.second) && !one.second->why().empty();
    });
    if (stalled == streams_.end()) return pack_dead(turn, std::move(packed));
    set_moving(stalled->second.get());
  }
  moving_->look(turn, RowState::kPending, 0,
                [this, stream = moving_, done = std::move(packed)](Turn& later, Result<Page> page) {
                  if (!page) unreadable_.insert(stream);
                  done(later, page ? encode_moved_rows(*stream, *page) : Bytes{});
                });
  return true;
}

// A retry or a discard during the read could erase rows of the page, which is then read again.
bool Relay::pack_dead(Turn& turn, std::function<void(Turn&, Bytes)> packed) {
  const auto found = std::ranges::find_if(streams_, [this](const auto& one) {
    return has_dead_to_move(*one.second) && !one.second->is_sweeping();
  });
  if (found == streams_.end()) return false;
  Stream* stream = found->second.get();
  stream->look(turn, RowState::kDead, stream->held_dead(),
               [this, stream, count = stream->head().counts.dead, done = std::move(packed)](
                   Turn& later, Result<Page> page) {
                 if (stream->is_sweeping() || stream->head().counts.dead != count)
                   return done(later, {});
                 Bytes events = page ? encode_dead_rows(*stream, std::move(*page)) : Bytes{};
                 if (events.empty()) unreadable_dead_.insert(stream);
                 done(later, std::move(events));
               });
  return true;
}

Stream* Relay::find_stream(const NodeId& node, const std::string& name) const {
  const auto at = streams_.find({node, name});
  return at != streams_.end() ? at->second.get() : nullptr;
}

bool Relay::can_read_events(BytesView events) {
  MovedRows moved;
  std::vector<ArchivedRow> rows;
  return read_moved_rows(events, moved, rows);
}

void Relay::send_events(BytesView events) {
  MovedRows moved;
  Stream* stream = call::from_bytes(events, moved) ? find_stream(moved.node, moved.name) : nullptr;
  if (!moved.dead) return set_moving(stream);
  moving_dead_ = stream;
  if (stream != nullptr) stream->hold_dead(moved.last);
}

// The stream stays stopped while more of its events are to follow, so that none overtakes.
// DEAD rows stay held, because a sweep may have read them already.
void Relay::part_with_events(Turn& turn, BytesView events) {
  MovedRows moved;
  std::vector<ArchivedRow> rows;
  Stream* stream =
      read_moved_rows(events, moved, rows) ? find_stream(moved.node, moved.name) : nullptr;
  if (stream != nullptr && moved.dead) {
    for (const ArchivedRow& row : rows) stream->part_with_dead(turn, row.number);
  } else if (stream != nullptr) {
    stream->part_with(turn, moved.last);
  }
  moving_dead_ = nullptr;
  if (moving_ != nullptr && moving_->pending() == 0) set_moving(nullptr);
}

void Relay::keep_events() {
  set_moving(nullptr);
  if (moving_dead_ != nullptr) std::exchange(moving_dead_, nullptr)->hold_dead(0);
}

std::string Relay::take_events(Turn& turn, BytesView events) {
  MovedRows moved;
  std::vector<ArchivedRow> rows;
  if (!read_moved_rows(events, moved, rows)) return "it cannot read the events";
  const Registered* registration = registrations_.find(moved.node, moved.name);
  if (registration == nullptr || registration->record.generation != moved.generation)
    return "it does not know the durable registration " + moved.name;
  Stream& stream = *registration->stream;
  for (ArchivedRow& one : rows)
    moved.dead ? stream.adopt_dead(turn, std::move(one)) : stream.append(turn, one.row);
  if (!moved.dead) stream.restart_sharing(turn);
  return {};
}

}  // namespace headrace::outbox
