// Messages about shared records: what nodes with a store tell each other of them, and the calls of
// those who read and change them.
//
// encode() appends a whole message; decode() reads behind its kind, and false means that the bytes
// are cut short or go beyond a limit. Views look into the message.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/wire/codec.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"

namespace headrace::wire {

// Names one change of a program, so that its repetition is known.
using ChangeId = Id128<struct ChangeTag>;

// The version of a record: the highest wins, everywhere. `sum` is of the value; it matters only
// where a store that was put back from a copy gives a number again.
struct SettingStamp {
  std::uint64_t counter = 0;  // Lamport's: above all that its maker had heard of
  NodeId node;                // who made it
  std::uint32_t sum = 0;

  auto operator<=>(const SettingStamp&) const = default;
};
std::uint32_t setting_sum(const std::optional<BytesView>& value);  // 0 without a value

struct SettingEntry {
  std::string_view name;
  SettingStamp stamp;
  bool operator==(const SettingEntry&) const = default;
};
// An entry as 64 bits; the digest of many is the sum of theirs. Part of the protocol.
std::uint64_t setting_hash(const SettingEntry& entry);

struct SettingRecord {
  std::string_view name;
  std::uint64_t counter = 0;
  NodeId node;
  std::optional<BytesView> value;  // one encoded Value; nothing: removed
  SettingStamp stamp() const { return {counter, node, setting_sum(value)}; }
  bool operator==(const SettingRecord&) const = default;
};
void encode(Writer& out, const SettingRecord& record);
bool decode(Reader& in, SettingRecord& record);

struct SettingDigest {
  std::uint64_t hash = 0;   // of all records but those removed at counters up to `floor`
  std::uint64_t floor = 0;  // up to there the sender has forgotten what was removed
  std::uint64_t top = 0;    // the highest counter in the sender's store
  std::uint8_t turn = 0;    // of an exchange, which ends with kLastTurn
  // Later fields, which are left out while they are false.
  bool up_to_date = false;   // the sender's records are, so a node that pulls them is, too
  bool written_off = false;  // the receiver is, at the sender; the fields before mean nothing then
  bool operator==(const SettingDigest&) const = default;
};
inline constexpr std::uint8_t kLastTurn = 5;

// "Of the names behind `after`, up to `upto`, I have these: send what is newer."
struct SettingRange {
  std::uint64_t pass = 0;  // comes back in the answer
  std::uint64_t floor = 0;
  std::string_view after;
  std::optional<std::string_view> upto;  // nothing: to the end
  SettingRecord self;                    // the sender's own entry among those who keep records
  std::vector<SettingEntry> entries;     // ascending
  bool operator==(const SettingRange&) const = default;
};

struct SettingRecords {
  std::uint64_t pass = 0;
  std::optional<std::string_view> upto;  // they are complete up to there; nothing: to the end
  std::vector<SettingRecord> records;
  bool operator==(const SettingRecords&) const = default;
};

struct SettingChanges {
  std::vector<SettingRecord> records;
  bool operator==(const SettingChanges&) const = default;
};

void encode(Bytes& bytes, const SettingDigest& digest);
void encode(Bytes& bytes, const SettingRange& range);
void encode(Bytes& bytes, const SettingRecords& records);
void encode(Bytes& bytes, const SettingChanges& changes);
bool decode(Reader& in, SettingDigest& digest);
bool decode(Reader& in, SettingRange& range);
bool decode(Reader& in, SettingRecords& records);
bool decode(Reader& in, SettingChanges& changes);

}  // namespace headrace::wire
