#include "nodes/database/lease.h"

namespace headrace::database {

Result<bool> Lease::claim(Table& table, Seq first, MonoTime now) {
  if (renewed_ && now - *renewed_ < term_ / 4) return true;
  const auto found = table.run(
      "SELECT holder, CAST(beat AS TEXT) AS beat, CAST(millis AS TEXT) AS millis FROM " + table_,
      {});
  if (!found) return fail(found.error());
  const Cells row = found->empty() ? Cells{"", "0", "0"} : found->front();
  if (!row[0].empty() && row[0] != self_) {
    renewed_.reset();
    const Sight sight{row[0], row[1], first};
    if (std::exchange(seen_, sight) != sight) seen_since_ = now;
    if (now - seen_since_ < Millis{to_number(row[2])}) return false;
  }
  const auto taken = table.run(
      "INSERT INTO " + table_ + " AS lease VALUES (1, ?, 1, " + std::to_string(term_.count()) +
          ") ON CONFLICT (one) DO UPDATE SET holder = excluded.holder, beat = lease.beat + 1, "
          "millis = excluded.millis WHERE lease.beat = CAST(? AS BIGINT) RETURNING holder",
      {self_, row[1]});
  if (!taken) return fail(taken.error());
  renewed_ = taken->empty() ? std::nullopt : std::optional(now);
  return held();
}

Result<void> Lease::release(Table& table) {
  renewed_.reset();
  return table
      .run("UPDATE " + table_ + " SET holder = '', beat = beat + 1 WHERE holder = ?", {self_})
      .map([](const Rows&) {});
}

}  // namespace headrace::database
