// The encoding of a durable event. The same bytes go from the publisher's call to the inbox.
//
//    id 16, flags 1, node 16, time 8, seq 8
//   then in msgpack: require, topic, params, headers, payload
//
// The fields that are filled in on the way have fixed offsets. All functions are pure.
#pragma once

#include <optional>
#include <vector>

#include "core/call/job/new_job.h"
#include "headrace/durable.h"

namespace headrace {

// Headrace's own headers, which no callback sees. kDurableHeader marks the best-effort copy of a
// durable event, and holds the event's ID.
inline constexpr const char* kDurableHeader = "headrace_durable";
inline constexpr const char* kLocalHeader = "headrace_local";
Bytes with_header(BytesView encoded, std::string_view name, std::string_view text = {});
// Returns kInvalid unless the headers leave room for both of Headrace's own.
Result<void> check_room_for_own(const Headers& headers, BytesView encoded);

// A decoded event, whose views point into the encoded bytes.
struct EventRow {
  enum Flag : std::uint8_t {
    kAgain = 1,  // The event was DEAD, and is being retried.
    kRetain = 2,
    kLocal = 4,
    kPlain = 8,       // The event was published as best effort.
    kChosen = 16,     // The destination's `where` has matched, and a changed `where` is ignored.
    kNamed = 32,      // The caller chose the ID. Set only in the publishing call.
    kReplayed = 64,   // A copy of a SENT row, which is not kept a second time.
    kOptional = 128,  // The event needs no durable registration.
  };
  static constexpr std::size_t kFixedBytes = 49;

  EventId id{};
  std::uint8_t flags = 0;
  NodeId node{};
  WallTime time{};
  std::uint64_t seq = 0;
  std::uint32_t require = 0;
  BytesView topic{}, params{}, headers{}, payload{};
  // A retained event counts against this share at its node (see Shares). Not part of the encoding.
  BytesView holder{};

  bool has(Flag flag) const { return (flags & flag) != 0; }
  // Whether the event must be refused or kept if it matches no durable registration.
  bool needs_match() const { return !has(kOptional) && !has(kRetain); }
  Bytes bytes() const;
  // Returns nothing unless the row is complete and its topic is valid.
  static std::optional<EventRow> read(BytesView bytes);

  // These functions need a row of at least kFixedBytes.
  static EventId id_of(BytesView row) { return EventId::from_raw(row.substr(0, 16)); }
  static bool is_again(BytesView row) { return (row[16] & kAgain) != 0; }
  static bool is_replayed(BytesView row) { return (row[16] & kReplayed) != 0; }
  static void set(Bytes& row, Flag flag, bool on = true) {
    row[16] = static_cast<char>(on ? row[16] | flag : row[16] & ~flag);
  }
  static void set_origin(Bytes& row, const NodeId& node, WallTime time, std::uint64_t seq);
};

// The items that commit together, in a transaction or with a job's success. The encoding is a
// sequence in which a job is a NewJob, and an event is its row in a msgpack bin. A workflow is one
// item (workflow/item.h), which becomes several jobs.
struct Items {
  std::vector<NewJob> jobs{};
  std::vector<BytesView> events{};
  // The events' writer cannot be told that no durable registration matches, so they are kept.
  bool keeps_unmatched = false;
};
// Both return kInvalid with the value and the broken rule, or kForbidden for a topic under `$sys`.
Result<void> append_item(Bytes& items, const DurableEvent& event, const EventId& id);
Result<Items> read_items(BytesView items, std::size_t most);
// These two restore an item, without the ID, the level and the start time.
JobSpec to_job_spec(NewJob job);
DurableEvent to_durable_event(const EventRow& row);
// Reads `items` only as far as it is well-formed, and decodes no item.
bool has_local_event(BytesView items);

}  // namespace headrace
