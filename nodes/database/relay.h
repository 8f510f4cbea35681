// The relay for an application's database. It passes the rows of an outbox table to a node, as
// durable events and jobs with the rows' IDs. It marks a row only when the node has the row on
// disk, so a failure in between repeats the row and loses nothing. See
// docs/guides/database-outbox.md.
//
// Both functions block. Each opens its own connection, and uses it only on the caller's thread.
// `note` is also called from a second thread, while the caller's thread hangs.
#pragma once

#include <stop_token>

#include "core/base/log.h"
#include "headrace/database.h"
#include "nodes/database/schema.h"

namespace headrace::database {

inline constexpr std::size_t kMostBatch = 10'000;  // One statement may list all rows of a batch.
inline constexpr Millis kLeastLease{200}, kMostLease{3'600'000};

Result<NoDestination> parse_no_destination(std::string_view text);  // kInvalid
Result<RelayOrder> parse_order(std::string_view text);              // kInvalid

struct RelayOptions {
  TableName table{};
  std::size_t batch = 1'000;  // In rows. Several rows together stay within limits::kCommitBytes.
  Millis lease{10'000};  // Another relay takes over if the holder relays nothing for this long.
  Millis keep_sent{0};   // How long relayed rows stay in the table as SENT.
  NoDestination no_destination = NoDestination::kKeep;
  RelayOrder order = RelayOrder::kTable;
  Log note = [](LogCode, const std::string&) {};
  bool create_queues = false;  // Creates a job's unknown queue, instead of waiting for it.
};

// Runs until `stop` is requested or the node closes. Failures are logged and retried.
void run_relay(Node& node, const Connect& connect, const RelayOptions& options,
               const std::stop_token& stop);

// Relays the pending rows, and returns their number. If another node holds the lease, waits up to
// one lease term for that node. Set `keep_lease` if this node has a running relay for the table.
Result<std::uint64_t> relay_once(Node& node, const Connect& connect, const RelayOptions& options,
                                 bool keep_lease);

}  // namespace headrace::database
