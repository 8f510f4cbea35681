// A durable event as it is stored and travels: the same bytes from its publisher's call to the inbox.
//
//   id 16, flags 1, node 16, time 8, seq 8; then in msgpack: require, topic, params, headers, payload
//
// What is filled in on the way has a fixed place. Pure functions.
#pragma once

#include <optional>
#include <vector>

#include "core/call/new_job.h"
#include "headrace/durable.h"

namespace headrace {

// Headers of Headrace's own, which no callback sees. The first marks what plain registrations get of a
// durable event, and has its id.
inline constexpr const char* kDurableHeader = "headrace_durable";
inline constexpr const char* kLocalHeader = "headrace_local";
Bytes with_header(BytesView encoded, std::string_view name, std::string_view text = {});
// kInvalid unless there is room for both.
Result<void> check_room_for_own(const Headers& headers, BytesView encoded);

// Looks into its bytes.
struct EventRow {
  enum Flag : std::uint8_t {
    kAgain = 1,  // was DEAD
    kRetain = 2,
    kLocal = 4,
    kPlain = 8,    // was not published as durable
    kChosen = 16,  // by the `where` of its destination, whatever that says by now
    kNamed = 32,   // the caller chose the id; set in the publishing call only
  };
  static constexpr std::size_t kFixedBytes = 49;

  EventId id{};
  std::uint8_t flags = 0;
  NodeId node{};
  WallTime time{};
  std::uint64_t seq = 0;
  std::uint32_t require = 0;
  BytesView topic{}, params{}, headers{}, payload{};

  bool has(Flag flag) const { return (flags & flag) != 0; }
  Bytes bytes() const;
  // Nothing unless it is whole and its topic is one.
  static std::optional<EventRow> read(BytesView bytes);

  // Of bytes that have kFixedBytes at least.
  static EventId id_of(BytesView row) { return EventId::from_raw(row.substr(0, 16)); }
  static bool is_again(BytesView row) { return (row[16] & kAgain) != 0; }
  static void set(Bytes& row, Flag flag, bool on = true) {
    row[16] = static_cast<char>(on ? row[16] | flag : row[16] & ~flag);
  }
  static void set_origin(Bytes& row, const NodeId& node, WallTime time, std::uint64_t seq);
};

// What commits together, of a transaction or with a job's success: jobs as NewJob, and events as
// their rows in a bin each, one after the other.
struct Items {
  std::vector<NewJob> jobs{};
  std::vector<BytesView> events{};
};
// Both with kInvalid, naming the value and the rule; kForbidden: `$sys`.
Result<void> append_item(Bytes& items, const DurableEvent& event, const EventId& id);
Result<Items> read_items(BytesView items, std::size_t most);
// Reads `items` only as far as it is well-formed, and decodes no item.
bool has_local_event(BytesView items);

}  // namespace headrace
