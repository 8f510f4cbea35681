// The value types for publishing and inspecting durable events. See docs/guides/durable-events.md.
//
// The publisher stores one row (outbox entry) per event and durable registration. A delivery stream
// moves the rows to the registration's inbox, from which the callback receives them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "headrace/headers.h"
#include "headrace/job.h"

namespace headrace {

// An event for Node::publish_durable() or a Transaction.
struct DurableEvent {
  std::string topic;
  ParamSet params{};
  Bytes payload{};  // At most 16 MiB (limits::kDurablePayloadBytes).
  Headers headers{};
  // If fewer durable registrations get the event, store nothing and fail with kNotFound. With 0, an
  // event that matches none is accepted and not kept. If unset, an unretained event must match one,
  // whose filter may still reject it. The unmatched event of a handler, a schedule or an outbox
  // table is then kept until a registration matches, because no caller can be told.
  std::optional<unsigned> require{};
  bool retain = false;  // Keep the event as the last value of its topic, even across restarts.
  bool local = false;   // Deliver only to this node's registrations. Excludes `retain`.
  // kDisk or kOs. With kOs the call returns before the sync, but delivery still waits for the sync.
  Level level = Level::kDisk;
  // Makes publishing idempotent: the same ID at the same node within ten minutes is the same event.
  std::optional<EventId> id{};
};

// The result of publishing a durable event.
struct Stored {
  EventId id{};
  Level level = Level::kDisk;
  std::uint32_t destinations = 0;  // The number of durable registrations that match.
  // False if the node may not know all durable registrations yet, for example just after its start.
  // The node keeps the event and routes it later.
  bool routed = true;
  // True if the ID was already known, so nothing was stored. `destinations` is the current count.
  bool repeated = false;
};

// The result of Transaction::commit(). Each list is in the order in which you added the items.
struct Committed {
  std::vector<Stored> events{};
  std::vector<JobId> jobs{};  // For a deduplicated job, the ID of the job that holds the key.
  // The ascending positions in `jobs` whose IDs were already known.
  std::vector<std::size_t> repeated_jobs{};
};

// The options of a durable registration. They apply to its inbox, and to its delivery streams on
// all publishers.
struct DurableOptions {
  // While the registration's node is offline or has no callback, older rows are dropped.
  Millis expires = Millis::max();
  // The limit of the backlog on each node, as a share of the file system. At the limit, a publish
  // that matches the registration fails with kFull.
  unsigned disk_percent = 25;
  unsigned max_attempts = 10;  // After this many failures a row is DEAD. May be kUnlimited.
  Millis backoff{1000}, max_backoff{60'000};  // Retry delay. It doubles up to `max_backoff`.
  bool freeze = false;  // Pause delivery when a row becomes DEAD, until Outbox::resume().
  Millis keep_sent{0};  // How long delivered rows remain visible as SENT.
  // Refuse no event at `disk_percent`. Drop the oldest rows instead, while the registration's node
  // is offline or has no callback.
  bool drop_oldest = false;

  bool operator==(const DurableOptions&) const = default;
};

// The state of one delivery stream or inbox on one node. The counters count rows.
struct DestinationInfo {
  std::string name{};  // The name of the durable registration.
  NodeId node{};       // The node of the durable registration.
  std::string node_name{};
  bool inbox = false;   // True for an inbox, false for a delivery stream.
  std::string topic{};  // Empty if the registration was removed.
  bool paused = false;
  std::string why{};                             // Why delivery is stalled. Empty if it is not.
  std::uint64_t pending = 0, pending_bytes = 0;  // Rows that wait for delivery, and their size.
  std::optional<Micros> oldest{};                // The age of the first pending row.
  std::uint64_t attempts = 0;                    // Failed attempts of the first pending row.
  std::uint64_t dead = 0;                        // DEAD rows (dead letters).
  // The remaining counters are totals since the destination was created.
  std::uint64_t sent = 0;        // Rows delivered. For an inbox: rows handled.
  std::uint64_t dropped = 0;     // Rows dropped on this node: manually, by age or for disk space.
  std::uint64_t unreadable = 0;  // Dropped rows that were damaged.
  std::uint64_t skipped = 0;   // For an inbox: rows that were dropped or DEAD at their publishers.
  std::uint64_t diverged = 0;  // How often one end turned out to be restored from an older copy.
  std::uint64_t lost = 0;      // Rows that were sent, but are missing at a restored destination.
  // For a stream: how much of its limit the registration's backlog takes on this node, including
  // an inbox. At 100, events are refused. Always 0 with DurableOptions::drop_oldest.
  unsigned backlog_percent = 0;

  // The name of this destination for the functions of Outbox.
  std::string label() const { return name + (inbox ? "/inbox" : "@" + node_name); }
};

// The result of Outbox::info().
struct OutboxInfo {
  bool running = true;         // False after Outbox::stop().
  bool held = false;           // Delivery is on hold, because the data directory may be a copy.
  std::uint64_t unrouted = 0;  // Events that wait until the node knows the durable registrations.
  std::vector<DestinationInfo> destinations{};
  // All events ever published here that matched no durable registration and did not need one.
  std::uint64_t no_destination = 0;
  // Events that are kept until a registration matches. Outbox::drop("TOPIC/unmatched") deletes them.
  std::uint64_t unmatched = 0;
  unsigned unmatched_percent = 0;  // How much of their limit they take. At 100, more are refused.
  std::map<std::string, std::uint64_t> unmatched_topics{};  // Their counts, for up to 100 topics.
};

// A row waits for delivery, has been delivered, or has no attempts left (a dead letter).
enum class RowState : std::uint8_t { kPending, kSent, kDead };

// One stored event for one destination, from Outbox::rows().
struct OutboxRow {
  std::uint64_t number = 0;  // The row's sequence number within its destination.
  RowState state = RowState::kPending;
  std::uint64_t attempts = 0;  // Failed attempts.
  std::string error{};         // The error of the last failed attempt.
  EventId id{};
  std::string topic{};
  WallTime time{};
  ParamSet params{};
  Headers headers{};
  std::uint64_t payload_bytes = 0;
  Bytes payload{};            // Filled in only if RowFilter::id is set.
  std::string destination{};  // See DestinationInfo::label().
};

// Selects rows for Outbox::rows().
struct RowFilter {
  std::string destination{};  // Empty: all destinations.
  RowState state = RowState::kDead;
  std::optional<EventId> id{};  // Only the rows of this event, with their payloads.
  std::uint64_t after = 0;      // Only rows with a higher OutboxRow::number, for paging.
  std::size_t limit = 100;      // At most 10,000 (limits::kFindLimit).
};

std::string_view to_string(RowState state);
Result<RowState> parse_row_state(std::string_view text);  // kInvalid for an unknown name.
// These return the form that `--json` and Python show.
Value to_value(const Stored& stored);
Value to_value(const OutboxInfo& info);
Value to_value(const OutboxRow& row);

}  // namespace headrace
