// Lease: which node relays a table. One row beside it has the holder, and a beat that this counts up
// while rows wait.
//
// Another node takes over when it has itself seen the same row wait, and the beat stand still, for the
// holder's whole term. So no two clocks are compared, an idle table is never written to, and it stays with
// its node. A lease keeps the order and spares repeats; that no row is lost does not depend on it.
// One thread; calls fail as the Database does.
#pragma once

#include "nodes/database/table.h"

namespace headrace::database {

class Lease final {
 public:
  Lease(const TableName& table, const NodeId& self, Millis term)
      : table_(table.sql("_lease")), self_(self.hex()), term_(term) {}

  // While rows wait, the first of them `first`. True: it is this node's for three quarters of a term.
  Result<bool> claim(Table& table, Seq first, MonoTime now);
  Result<void> release(Table& table);
  bool held() const { return renewed_.has_value(); }
  const std::string& holder() const { return seen_.holder; }  // when it was last refused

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
  MonoTime seen_since_{};
};

}  // namespace headrace::database
