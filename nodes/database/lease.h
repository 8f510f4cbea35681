// Lease: which node relays a table. One row beside it has the holder, and a beat that this counts up
// while rows wait.
//
// Another node takes over when it has itself seen the same row wait, and the beat stand still, for the
// holder's whole term. So no two clocks are compared, an idle table is never written to, and it stays with
// its node. A lease keeps the order and spares repeats; that no row is lost does not depend on it.
// One thread; calls fail as the Connection does.
#pragma once

#include <optional>

#include "headrace/ids.h"
#include "nodes/database/connection.h"
#include "nodes/database/row.h"

namespace headrace::database {

class Lease final {
 public:
  Lease(const TableName& table, const NodeId& self, Millis term)
      : table_(table.sql("_lease")), self_(self.hex()), term_(term) {}

  // While rows wait, the first of them `first`. True: it is this node's for half a term at least.
  Result<bool> claim(Connection& connection, Seq first, MonoTime now);
  // The holder has marked the first rows between these times. A standby sees that as it sees a
  // beat, so the holder of a busy table need not write any.
  void progressed(MonoTime began, MonoTime ended);
  Result<void> release(Connection& connection);
  bool held() const { return renewed_.has_value(); }

  // Of the last refusal.
  const std::string& holder() const { return seen_.holder; }
  // The same row has waited for so long that the holder should have relayed it or given way.
  bool holder_is_stuck(MonoTime now) const;

 private:
  struct Sight {
    std::string holder, beat;
    Seq first = 0;
    bool operator==(const Sight&) const = default;
  };

  const std::string table_, self_;
  const Millis term_;
  std::optional<MonoTime> renewed_;
  Sight seen_;
  Millis seen_term_{};
  MonoTime checked_{}, seen_since_{}, first_since_{};
};

}  // namespace headrace::database
