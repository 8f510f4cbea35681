// PollBackoff: how long a relay pauses between two polls of its table. Does no I/O.
//
// There is no pause during a backlog, or after a single row, since another often follows. A steady
// flow is batched for a moment, because a poll for each commit would cost the database more than
// the commit. After empty polls the pause doubles up to its limit.
#pragma once

#include <algorithm>

#include "core/base/backoff.h"
#include "nodes/database/database.h"

namespace headrace::database {

class PollBackoff final {
 public:
  Millis after_rows(std::size_t rows) {
    idle_ = {};
    return std::min(kGatherPerRow * (static_cast<Millis::rep>(rows) - 1), kMostGather);
  }

  Millis after_nothing(Dialect dialect, Millis poll_took) {
    const Millis pause = idle_ =
        (dialect == Dialect::kSqlite ? kSqliteIdle : kPostgresqlIdle).after(idle_);
    if (dialect == Dialect::kSqlite) return pause;
    // A poll takes long while an old transaction keeps the server from cleaning up erased rows.
    // The relay then takes no more than half of the time of one server process.
    return std::max(pause - poll_took, std::min(poll_took, kSlowIdle));
  }

 private:
  static constexpr Millis kGatherPerRow{5}, kMostGather{40};
  static constexpr Backoff kSqliteIdle{Millis{2}, Millis{25}},
      kPostgresqlIdle{Millis{2}, Millis{50}};
  static constexpr Millis kSlowIdle{1'000};

  Millis idle_ = kPostgresqlIdle.longest;
};

}  // namespace headrace::database
