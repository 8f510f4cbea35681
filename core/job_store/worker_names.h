// The names of the nodes that have consumed jobs here. A job that succeeds stores only the ID of
// its worker, and this table keeps the name after the worker has left. The table also tells an
// owner that has restarted which workers are leaves.
//
// The Journal owns the table, and the node's loop calls it. Only open() blocks. Beyond
// limits::kWorkerNames, the table forgets the workers that left first.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/store.h"
#include "core/turn/turn.h"
#include "headrace/ids.h"

namespace headrace::job {

class WorkerNames final {
 public:
  using IsPresent = std::function<bool(const NodeId&)>;

  // Skips the names that cannot be read, because no job depends on them.
  void open(const Snapshot& snapshot);
  // Forgets another name if the table is full, but never the name of a worker that `is_present`.
  void remember(const NodeId& node, std::string_view name, const IsPresent& is_present,
                bool is_leaf = false);
  // Returns an empty name for an unknown node.
  std::string_view find(const NodeId& node) const;
  bool is_leaf(const NodeId& node) const;
  bool has_leaves() const;
  // The nodes that JobFilter::worker selects, by HOST/NAME or by either part.
  std::vector<NodeId> matching(std::string_view worker) const;
  // Whether the table names a worker for which `is_present` is false.
  bool misses_any(const IsPresent& is_present) const;
  // Writes the changes since the last call into the turn's batch.
  void write(Turn& turn);

 private:
  struct Entry {
    std::string name{};
    std::uint64_t seen = 0;  // The value of `serial_` when the worker was last known to be present.
    bool is_leaf = false, stored = false, changed = false;
  };

  bool forget_oldest(const IsPresent& is_present);

  std::map<NodeId, Entry> entries_;
  std::vector<NodeId> forgotten_;  // Their rows are still to be erased.
  std::uint64_t serial_ = 0;
  bool changed_ = false;
};

}  // namespace headrace::job
