// Relay: waiting events that move to another store, which then delivers them.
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
  Number last = 0;  // In the sender's stream.

  void fields(auto& f) {
    f.id(node).text(name, limits::kDurableNameBytes).number(generation);
    f.number(last, kLastNumber);
  }
};

Bytes encode_moved_rows(const Line& line, const Page& page) {
  if (line.head().paused) return {};  // The pause has begun during the read.
  MovedRows moved{line.name().node, line.name().name, line.head().generation};
  Bytes rows;
  for (const Shelved& one : page.rows) {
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
  return stream.pending() > 0 && running_ && !stream.head().paused && name.node != config_.self &&
         registrations_.find(name.node, name.name) != nullptr && !unreadable_.contains(&stream);
}

std::uint64_t Relay::events_to_move() const {
  std::uint64_t count = 0;
  for (const auto& [to, stream] : streams_) count += may_move(*stream) ? stream->pending() : 0;
  return count;
}

void Relay::set_moving(Stream* stream) {
  for (Stream* changed : {std::exchange(moving_, stream), stream}) {
    if (changed != nullptr) bound(*changed);
  }
}

// A stream that flows is left alone, because a move can repeat the events that are in transit.
bool Relay::pack_events(Turn& turn, std::function<void(Turn&, Bytes)> packed) {
  if (moving_ == nullptr || !may_move(*moving_)) {
    set_moving(nullptr);
    const auto stalled = std::ranges::find_if(streams_, [this](const auto& one) {
      return may_move(*one.second) && !one.second->why().empty();
    });
    if (stalled == streams_.end()) return false;
    set_moving(stalled->second.get());
  }
  moving_->look(turn, RowState::kPending, 0,
                [this, stream = moving_, done = std::move(packed)](Turn& later, Result<Page> page) {
                  if (!page) unreadable_.insert(stream);
                  done(later, page ? encode_moved_rows(*stream, *page) : Bytes{});
                });
  return true;
}

Stream* Relay::stream_of_moved(BytesView events, Number& last) const {
  MovedRows moved;
  if (!call::from_bytes(events, moved)) return nullptr;
  last = moved.last;
  const auto at = streams_.find({moved.node, moved.name});
  return at != streams_.end() ? at->second.get() : nullptr;
}

void Relay::send_events(BytesView events) {
  Number last = 0;
  set_moving(stream_of_moved(events, last));
}

// The stream stays stopped while more of its events are to follow, so that none overtakes.
void Relay::part_with_events(Turn& turn, BytesView events) {
  Number last = 0;
  if (Stream* stream = stream_of_moved(events, last)) stream->part_with(turn, last);
  if (moving_ != nullptr && moving_->pending() == 0) set_moving(nullptr);
}

std::string Relay::take_events(Turn& turn, BytesView events) {
  wire::Reader in(events);
  MovedRows moved;
  call::Get::whole(in, moved);
  std::vector<BytesView> rows;
  while (in.ok() && !in.at_end()) rows.push_back(in.bin(limits::kDurableRowBytes));
  const auto is_whole = [](BytesView row) { return row.size() >= EventRow::kFixedBytes; };
  if (!in.ok() || !std::ranges::all_of(rows, is_whole)) return "it cannot read the events";
  const Registered* registration = registrations_.find(moved.node, moved.name);
  if (registration == nullptr || registration->record.generation != moved.generation)
    return "it does not know the durable registration " + moved.name;
  for (const BytesView row : rows) registration->stream->append(turn, row);
  return {};
}

}  // namespace headrace::outbox
