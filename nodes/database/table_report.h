// What a running relay tells `headrace status` about its table: the number of DEAD rows, and a
// cluster setting that outlasts the relay. The relay's thread calls both parts.
#pragma once

#include <atomic>
#include <memory>

#include "core/call/progress_report.h"
#include "headrace/node.h"
#include "nodes/database/connection.h"

namespace headrace::database {

// The table's name follows, or "worker:TOPIC.HASH" for a relay with the role worker. The value has
// the `table`, the relay's `node`, and the time `seen` in microseconds.
inline constexpr std::string_view kRelayRecords = "$relay.";
inline constexpr Millis kInspectTableEvery{5'000};
// While a relay runs, its record is at most this old.
inline constexpr Millis kRelayRecordAge = 3 * kInspectTableEvery;

WallTime relay_seen_at(const Setting& record);

// Blocks, and fails as the Connection does. The cost does not depend on the PENDING and SENT rows.
Result<call::RelayedTable> inspect_table(Connection& connection, const TableName& table);

// Keeps the setting of one table fresh. A relay reads the setting first, so that standby relays
// cause no further writes.
class RelayRecord final {
 public:
  // Call this before each pass. It never waits for the owner node.
  void renew(const Node& node, const std::string& table, MonoTime now);

 private:
  enum class State : std::uint8_t { kFresh, kStale, kForbidden };

  std::shared_ptr<std::atomic<State>> state_ = std::make_shared<std::atomic<State>>(State::kFresh);
  MonoTime read_at_{};
};

}  // namespace headrace::database
