#include "nodes/database/lease.h"

namespace headrace::database {
namespace {

// The table has no column for progress, so a renewal reports progress by a step of this size. Ordinary
// renewals, which add 1, never add as much between two looks of a standby relay.
constexpr std::int64_t kAdvancingBeat = 1'000'000;

}  // namespace

Result<Lease::Claim> Lease::claim(Connection& connection, Seq first, MonoTime now) {
  if (renewed_ && now - *renewed_ < term_ / 4) return Claim::kKept;
  const auto read = [&]() -> Result<Cells> {
    return connection
        .run("SELECT holder, CAST(beat AS TEXT) AS beat, CAST(millis AS TEXT) AS millis FROM " +
             table_)
        .map([](const Rows& found) {
          return found.empty() ? Cells{"", "0", "0"} : found.front();
        });
  };
  const auto row = read();
  if (!row) return fail(row.error());
  const Sight sight{row->at(0), row->at(1), first};
  if (!sight.holder.empty() && sight.holder != self_) {
    renewed_.reset();
    const bool advances = to_number(sight.beat) - to_number(seen_.beat) >= kAdvancingBeat;
    if (seen_.holder != sight.holder || seen_.first != first || advances) first_since_ = now;
    if (std::exchange(seen_, sight) != sight) seen_since_ = now;
    seen_term_ = Millis{to_number(row->at(2))};
    if (now - seen_since_ < seen_term_) return Claim::kRefused;
  }
  const auto taken = connection.run(
      "INSERT INTO " + table_ + " AS lease VALUES (1, ?, 1, " + std::to_string(term_.count()) +
          ") ON CONFLICT (one) DO UPDATE SET holder = excluded.holder, beat = lease.beat + 1, "
          "millis = excluded.millis WHERE lease.beat = CAST(? AS BIGINT) RETURNING holder",
      {self_, sight.beat});
  if (!taken) return fail(taken.error());
  renewed_ = taken->empty() ? std::nullopt : std::optional(now);
  if (held()) {
    seen_ = {};
    return sight.holder == self_ ? Claim::kKept : Claim::kAcquired;
  }
  return read().and_then([&](const Cells& after) -> Result<Claim> {
    if (after != *row) return Claim::kRefused;  // another relay was quicker
    return fail(Code::kStore, "the relay cannot take its lease, because a write to " + table_ +
                                  " had no effect. Look for a rule or a trigger on that table");
  });
}

Result<void> Lease::renew_early(Connection& connection, MonoTime now, bool advances) {
  if (!renewed_ || now - *renewed_ < term_ / 8) return {};
  const std::string step = std::to_string(advances ? kAdvancingBeat : 1);
  return connection
      .run("UPDATE " + table_ + " SET beat = beat + " + step + " WHERE holder = ?", {self_})
      .map([&](const Rows& changed) {
        renewed_ = changed == Rows{{"1"}} ? std::optional(now) : std::nullopt;
      });
}

Result<void> Lease::release(Connection& connection) {
  renewed_.reset();
  return connection
      .run("UPDATE " + table_ + " SET holder = '', beat = beat + 1 WHERE holder = ?", {self_})
      .map([](const Rows&) {});
}

bool Lease::holder_is_stuck(MonoTime now) const {
  return !seen_.holder.empty() && now - first_since_ > std::max(seen_term_ * 3 / 2, Millis{5'000});
}

}  // namespace headrace::database
