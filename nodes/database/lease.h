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
  // kAcquired: another node may have relayed rows since this one last read them.
  enum class Claim : std::uint8_t { kRefused, kKept, kAcquired };

  Lease(const TableName& table, const NodeId& self, Millis term)
      : table_(table.sql("_lease")), self_(self.hex()), term_(term) {}

  // While rows wait, the first of them `first`. Unless refused, the lease is this node's for three quarters of a term.
  Result<Claim> claim(Connection& connection, Seq first, MonoTime now);
  // For a moment at which the relay writes anyway, so that claim() need not disturb the application.
  Result<void> renew_early(Connection& connection, MonoTime now);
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
  MonoTime seen_since_{}, first_since_{};
};

}  // namespace headrace::database
