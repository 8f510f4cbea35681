// RecentIds: the IDs of the durable events that were published here in the last ten minutes, so
// that a repeated call stores nothing twice.
//
// An ID that a caller chose has its own entry, with a fingerprint of its event. The IDs that a node
// or client generates count up, and those of ten seconds share one entry, a run. Each entry is one
// row, and each kind has at most limits::kRecentIdRuns entries. Times are those of the store's
// clock, which also counts the time for which the node was down. A start keeps all runs for one
// more minute. One thread.
#pragma once

#include <tsl/robin_map.h>

#include <deque>
#include <list>
#include <map>

#include "core/call/event_row.h"
#include "core/outbox/line_rows.h"

namespace headrace::outbox {

class RecentIds final {
 public:
  enum class Known : std::uint8_t { kNo, kSameEvent, kOtherEvent };

  Result<void> open(Micros now, const Snapshot& store);
  bool has(Micros now, const EventId& id) const;
  // The events with a chosen ID that come earlier in one commit, and are not added yet.
  using Pending = std::map<EventId, EventRow>;
  // Returns what add() will return after the `pending` events, which a new event joins.
  Known find(Micros now, const EventRow& event, Pending& pending) const;
  // Remembers the event's id, unless the id is known already.
  Known add(Micros now, const EventRow& event);
  bool changed() const { return !changed_.empty(); }
  void write(WriteBatch& batch);

 private:
  using Halves = std::pair<std::uint64_t, std::uint64_t>;  // of an id
  using Age = std::pair<Micros, Halves>;                   // when an entry began
  struct Mix {
    std::size_t operator()(const Halves& id) const;
  };
  struct Named {
    Micros began{};
    std::uint32_t fingerprint = 0;  // never 0
  };
  struct Run {
    std::uint64_t last = 0;
    std::list<Age>::iterator age{};
  };
  using Runs = std::map<Halves, Run>;

  const Named* find_named(Micros now, const Halves& id) const;
  Runs::const_iterator find_run(const Halves& id) const;
  void forget_some(Micros now);
  void add_to_run(Micros now, const Halves& id);
  void erase(Runs::const_iterator run);
  void change(const Halves& key);

  tsl::robin_map<Halves, Named, Mix> named_;
  std::deque<Age> named_ages_;  // Oldest first. An ID that was used again appears twice.
  Runs runs_;
  std::list<Age> run_ages_;  // the oldest first
  std::vector<Halves> changed_;
};

}  // namespace headrace::outbox
