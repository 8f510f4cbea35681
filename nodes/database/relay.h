// The relay for somebody else's database: hands the rows of an outbox table to a node, as durable events
// and jobs under their ids, and marks them when the node has them on disk. docs/guides/database-outbox.md.
//
// A row is marked after it is stored, so whatever fails in between repeats it and loses nothing.
//
// Both calls block. They make a connection of their own, and use it on the caller's thread alone. `note`
// is also called from a second thread, while the first one hangs.
#pragma once

#include <stop_token>

#include "core/base/log.h"
#include "headrace/node.h"
#include "nodes/database/schema.h"

namespace headrace::database {

inline constexpr std::size_t kMostBatch = 10'000;  // their numbers may stand in one statement
inline constexpr Millis kLeastLease{200}, kMostLease{3'600'000};

// What becomes of an event that no durable registration wants.
enum class NoDestination : std::uint8_t { kDrop, kWait, kDead };
Result<NoDestination> parse_no_destination(std::string_view text);  // kInvalid

struct RelayOptions {
  TableName table{};
  std::size_t batch = 1'000;  // rows; and no more than limits::kCommitBytes, unless it is one
  Millis lease{10'000};       // after so long another relay takes over from one that relays nothing
  Millis keep_sent{0};        // for so long rows stay as SENT
  NoDestination no_destination = NoDestination::kDrop;
  Log note = [](LogCode, const std::string&) {};
  bool create_queues = false;  // Creates a job's unknown queue, instead of marking the row DEAD.
};

// Until it is told to stop, or the node closes. What fails is noted, and tried again.
void run_relay(Node& node, const Connect& connect, const RelayOptions& options,
               const std::stop_token& stop);

// Hands on what waits, and tells how many rows. If another node has the table, waits up to a lease for that
// to do it. `keep_lease`: the node has a relay running there.
Result<std::uint64_t> relay_once(Node& node, const Connect& connect, const RelayOptions& options,
                                 bool keep_lease);

}  // namespace headrace::database
