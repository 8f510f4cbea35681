// The relay for somebody else's database: hands the rows of an outbox table to a node, as durable events
// and jobs under their ids, and marks them when the node has them on disk. docs/DATABASES.md.
//
// A batch is one transaction of the node, so that no row passes another when one is refused. What happens
// from there on is the node's matter. A row is marked after it is stored, so whatever fails in between
// repeats it and loses nothing.
//
// Both calls block. They make a connection of their own, and use it and `note` on the caller's thread alone.
#pragma once

#include <stop_token>

#include "headrace/node.h"
#include "nodes/database/schema.h"

namespace headrace::database {

inline constexpr std::size_t kMostBatch = 10'000;  // their numbers may stand in one statement
inline constexpr Millis kLeastLease{200}, kMostLease{3'600'000};

struct RelayOptions {
  TableName table{};
  std::size_t batch = 1'000;  // rows; and no more than limits::kCommitBytes, unless it is one
  Millis lease{10'000};       // after so long another relay takes over from one that is gone
  Millis keep_sent{0};        // for so long rows stay as SENT
  std::function<void(NoteLevel, const std::string&)> note{};
};

// Until it is told to stop, or the node closes. What fails is noted, and tried again.
void run_relay(Node& node, const Connect& connect, const RelayOptions& options,
               const std::stop_token& stop);

// Hands on what waits, and tells how many rows. If another node has the table, waits up to a lease for that
// to do it. `keep_lease`: the node has a relay running there.
Result<std::uint64_t> relay_once(Node& node, const Connect& connect, const RelayOptions& options,
                                 bool keep_lease);

}  // namespace headrace::database
