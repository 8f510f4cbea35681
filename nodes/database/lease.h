// Lease: decides which node relays a table. The single row of a second table names the holder, and
// has a counter ("beat") that the holder increments while rows wait.
//
// Another node takes over when it has seen the same row wait, and the counter unchanged, for the
// holder's whole term. So no two clocks are compared, and an idle table causes no writes and keeps
// its holder. The lease preserves order and avoids duplicates. No row is lost even without it. One
// thread; calls fail as the Connection does.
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

  // Call this while rows wait. `first` is the first of them. Unless the claim is refused, this node
  // holds the lease for at least three quarters of a term.
  Result<Claim> claim(Connection& connection, Seq first, MonoTime now);
  // Call this when the relay writes anyway, so that claim() need not disturb the application.
  // With `advances`, standby relays learn that a batch is crossing a slow link.
  Result<void> renew_early(Connection& connection, MonoTime now, bool advances = false);
  Result<void> release(Connection& connection);
  bool held() const { return renewed_.has_value(); }

  // The holder that the last refused claim found.
  const std::string& holder() const { return seen_.holder; }
  // Whether a row has waited so long that the holder should have relayed it or released the lease.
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
