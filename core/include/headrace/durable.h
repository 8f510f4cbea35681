// Durable events, as a program publishes them and an operator looks at them: docs/guides/durable-events.md. Values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "headrace/headers.h"
#include "headrace/job.h"

namespace headrace {

struct DurableEvent {
  std::string topic;
  ParamSet params{};
  Bytes payload{};  // at most limits::kDurablePayloadBytes
  Headers headers{};
  unsigned require = 0;         // with fewer durable destinations nothing is stored: kNotFound
  bool retain = false;          // the last one of its topic, also after a restart
  bool local = false;           // for this program's registrations alone
  Level level = Level::kDisk;   // or kOs; it leaves when it is on disk in any case
  std::optional<EventId> id{};  // published again within ten minutes, it is the same event
};

// What its publisher is told.
struct Stored {
  EventId id{};
  Level level = Level::kDisk;
  std::uint32_t destinations = 0;  // durable registrations
  // False: the node may not know them all yet, as after its start. It keeps the event until it does.
  bool routed = true;
  bool repeated = false;  // its id was known: nothing was done, and `destinations` are those of now
  // With `repeated`: the id belongs to an event with another topic, other parameters or another
  // payload. Only ids that callers chose are compared.
  bool differs = false;
};

// Of a transaction, each in the order in which they were given.
struct Committed {
  std::vector<Stored> events{};
  std::vector<JobId> jobs{};  // or the one that holds its unique key
};

// Of a durable registration: for its streams at all publishers, and for its inbox.
struct DurableOptions {
  // While nobody takes them, rows are dropped that are older than this, or the oldest of more than
  // that share of the disk.
  Millis expires = std::chrono::hours{24 * 30};
  unsigned disk_percent = 25;
  unsigned max_attempts = 10;  // then a row is DEAD; or kUnlimited
  Millis backoff{1000}, max_backoff{60'000};
  bool freeze = false;  // behind a DEAD row it is paused
  Millis keep_sent{0};

  bool operator==(const DurableOptions&) const = default;
};

// What one node has for one durable registration: a stream to it, or its inbox. Counts are rows.
struct DestinationInfo {
  std::string name{};
  NodeId node{};  // the registration's
  std::string node_name{};
  bool inbox = false;
  std::string topic{};  // empty: it was removed
  bool paused = false;
  std::string why{};  // nothing moves; empty if it would
  std::uint64_t pending = 0, pending_bytes = 0;
  std::optional<Micros> oldest{};  // the age of the first of those
  std::uint64_t attempts = 0;      // of that one, which failed
  std::uint64_t dead = 0;
  // Ever.
  std::uint64_t sent = 0;        // of an inbox: handled
  std::uint64_t dropped = 0;     // here: by hand, by age or for space
  std::uint64_t unreadable = 0;  // of those: damaged
  std::uint64_t skipped = 0;     // of an inbox: dropped or DEAD at their publishers
  std::uint64_t diverged = 0;    // times that one end had been restored from an older copy
  std::uint64_t lost = 0;        // by that: sent, and not in the destination's store

  std::string label() const { return name + (inbox ? "/inbox" : "@" + node_name); }
};

struct OutboxInfo {
  bool running = true;
  bool held = false;  // the data directory may be a copy
  std::uint64_t unrouted = 0;
  std::vector<DestinationInfo> destinations{};
  // Events that were ever published here and not kept, because no durable registration wanted them.
  std::uint64_t no_destination = 0;
};

enum class RowState : std::uint8_t { kPending, kSent, kDead };

struct OutboxRow {
  std::uint64_t number = 0;  // at its destination
  RowState state = RowState::kPending;
  std::uint64_t attempts = 0;
  std::string error{};  // of the last of them
  EventId id{};
  std::string topic{};
  WallTime time{};
  ParamSet params{};
  Headers headers{};
  std::uint64_t payload_bytes = 0;
  Bytes payload{};            // if it was asked for by its id
  std::string destination{};  // DestinationInfo::label()
};

struct RowFilter {
  std::string destination{};  // empty: all
  RowState state = RowState::kDead;
  std::optional<EventId> id{};
  std::uint64_t after = 0;  // this number
  std::size_t limit = 100;  // at most limits::kFindLimit
};

std::string_view to_string(RowState state);
Result<RowState> parse_row_state(std::string_view text);  // kInvalid
// As --json and Python show them.
Value to_value(const Stored& stored);
Value to_value(const OutboxInfo& info);
Value to_value(const OutboxRow& row);

}  // namespace headrace
