// RecentIds: of the durable events that were published here, so that a call that is repeated stores
// nothing twice.
//
// The ids that a node or client makes count up, and such a run is one entry and one row. It is kept for
// ten minutes of this node's running after it last grew; limits::kRecentIdRuns at most. One thread.
#pragma once

#include <list>
#include <map>
#include <set>

#include "core/outbox/line_rows.h"

namespace headrace::outbox {

class RecentIds final {
 public:
  Result<void> open(MonoTime now, const Snapshot& store);
  bool has(const EventId& id) const;
  void add(MonoTime now, const EventId& id);  // which it has not
  bool changed() const { return !changed_.empty(); }
  void write(WriteBatch& batch);

 private:
  using First = std::pair<std::uint64_t, std::uint64_t>;  // the halves of an id
  using Ages = std::list<std::pair<MonoTime, First>>;
  struct Run {
    std::uint64_t last = 0;
    Ages::iterator age{};
  };
  using Runs = std::map<First, Run>;
  void erase(Runs::iterator run);

  Runs runs_;
  Ages ages_;  // the oldest first
  std::set<First> changed_;
};

}  // namespace headrace::outbox
