// RecentIds: the ids of the durable events that were published here in the last ten minutes, so
// that a repeated call stores nothing twice.
//
// An id that a caller chose has an entry of its own, with a fingerprint of its event. The ids that a
// node or client makes count up, and those of ten seconds share one entry, a run. Each entry is one
// row. The limit is limits::kRecentIdRuns entries. Times are those of the store's clock, which also
// counts the time for which the node was down. One thread.
#pragma once

#include <list>
#include <map>
#include <set>

#include "core/call/event_row.h"
#include "core/outbox/line_rows.h"

namespace headrace::outbox {

class RecentIds final {
 public:
  enum class Known : std::uint8_t { kNo, kSameEvent, kOtherEvent };

  Result<void> open(Micros now, const Snapshot& store);
  bool has(Micros now, const EventId& id) const;
  // Remembers the event's id, unless the id is known already.
  Known add(Micros now, const EventRow& event);
  bool changed() const { return !changed_.empty(); }
  void write(WriteBatch& batch);

 private:
  using First = std::pair<std::uint64_t, std::uint64_t>;  // the halves of an id
  using Ages = std::list<std::pair<Micros, First>>;       // when each run began
  struct Run {
    std::uint64_t last = 0;
    Ages::iterator age{};
    std::uint32_t fingerprint = 0;  // 0: none
  };
  using Runs = std::map<First, Run>;

  Runs::const_iterator find(const EventId& id) const;
  static bool is_expired(Micros now, const Run& run);
  static bool can_grow(Micros now, const Run& run);
  void insert(Micros now, const EventId& id, std::uint32_t fingerprint);
  void erase(Runs::const_iterator run);

  Runs runs_;
  Ages ages_;  // the oldest first
  std::set<First> changed_;
};

}  // namespace headrace::outbox
