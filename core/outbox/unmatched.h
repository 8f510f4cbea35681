// Unmatched: the events that match no durable registration, and whose publisher could not be told.
// They stay until a registration matches their topic, or an operator drops them.
//
// Each event has a row of its own, so that the events of one topic can leave while others stay. A
// tally for each topic is stored with the rows and held in memory. A *sweep* reads the rows in
// their order. It appends the matched events to their streams, and erases the dropped events. All
// changes are atomic with the heads of the lines.
//
// Owned by the Relay and called by one thread. Only open() blocks.
#pragma once

#include "core/outbox/lines.h"
#include "core/outbox/registrations.h"

namespace headrace::outbox {

// TOPIC/unmatched names these events in an operator's command. TOPIC may be a pattern.
inline constexpr std::string_view kUnmatchedSuffix = "/unmatched";

class Unmatched final {
 public:
  // `lines` and `registrations` must outlive this. `swept` is called when holds_routing() ends.
  Unmatched(const NodeId& self, Lines& lines, Registrations& registrations,
            std::function<void()> swept)
      : self_(self), lines_(lines), registrations_(registrations), swept_(std::move(swept)) {}

  Result<void> open(Turn& turn, const Snapshot& store);  // kStore

  // Whether one more event is within the limits. keep() itself refuses nothing.
  bool has_room_for(const EventRow& event) const;
  void keep(Turn& turn, const EventRow& event, BytesView row);
  std::uint64_t drop(Turn& turn, const TopicPattern& topics);  // Returns the number of events.

  void on_registration() { is_stale_ |= !topics_.empty(); }
  void set_routes(bool routes);  // Whether the node knows the durable registrations.
  // True while matched events are leaving. Newer events must wait, or they would overtake.
  bool holds_routing();
  bool is_releasing() const { return has_matched_; }  // As of the end of the last turn.

  std::uint64_t count() const { return count_; }
  void describe(OutboxInfo& info) const;

  void end_turn(Turn& turn);  // Call it before Lines::end_turn().
  MonoTime next_timer() const;

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Tally {
    std::uint64_t count = 0, bytes = 0;  // Without the dropped events.
    Number first = 0, last = 0;          // No row of the topic is outside this range.
    Number drop_to = 0;                  // The rows up to this one are to be erased.
    bool is_matched = false;             // Not stored.

    void fields(auto& f) {
      f.number(count).number(bytes).number(first).number(last).number(drop_to);
    }
  };
  using Key = std::pair<std::string, bool>;  // The topic, and whether the events are `local`.
  using Topics = std::map<Key, Tally>;

  Result<void> count_again(Turn& turn, const Snapshot& store);
  Topics::iterator add(const EventRow& event, Number number, std::size_t bytes);
  void write_off(Tally& tally);
  void save(WriteBatch& batch, Topics::iterator topic);
  void save_totals(WriteBatch& batch) const;
  void plan_sweep();
  void sweep_page(Turn& turn, Page& page);
  void end_sweep(Turn& turn);

  const NodeId self_;
  Lines& lines_;
  Registrations& registrations_;
  const std::function<void()> swept_;
  Topics topics_;
  Number last_ = 0;
  std::uint64_t count_ = 0, bytes_ = 0;

  bool routes_ = false;
  bool is_stale_ = false;  // The sweep must be planned again.
  bool has_matched_ = false, is_reading_ = false;
  std::uint64_t plan_ = 0;           // Counts the plans, so that an outdated page is recognized.
  Number after_ = 0, sweep_to_ = 0;  // The rows that remain to be read.
  MonoTime read_at_{}, tell_at_{};
};

}  // namespace headrace::outbox
