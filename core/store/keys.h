// The keys of the store: one byte that names a space, then big-endian numbers of fixed width, so
// that bytewise order is the order of the numbers. docs/internals/store.md lists what lies under each.
//
// Key is a small value with its bytes inside, no allocation; it converts to BytesView. The parse
// functions take any bytes and give nullopt for what is not a whole key of their space.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/ids.h"

namespace headrace::keys {

enum class Space : char {
  kCallerOrder = 'M',  // caller, order: see core/job/owner/tables/caller_order.h
  kErrors = 'E',      // job number
  // A walk of these three must not end in a block of jobs, whose damage would prevent the opening.
  kWorkflowFact = 'X',  // root, kind, scope, run: see core/job/owner/tables/fact_table.h
  kTransferMark = 'Y',  // bucket, owner
  kUnmatched = 'Z',     // see core/outbox/unmatched.cc
  kTagIndex = 'G',    // block, bucket: see core/job_store/tag_index.h
  kHistory = 'H',     // see core/engine/history
  kContents = 'J',    // number of the first job in the row
  kRetained = 'K',    // topic
  kLane = 'L',        // lane number
  kNotes = 'N',       // job number
  kLine = 'O',        // see core/outbox/line_rows.h
  // These two lie among what an opening needs in any case: a walk reads the block behind its last row, too.
  kEventIds = 'P',    // the first of a run
  kMark = 'Q',        // see core/outbox/marks.cc
  kStandings = 'S',   // segment, serial number downwards
  kFired = 'T',       // name of a schedule
  kUnique = 'U',      // job number
  kView = 'V',        // view
  kPartOutcome = 'W',  // wait key, index of the part
  kJobId = 'i',       // id
  kMeta = 'm',        // name
  kResult = 'o',      // job number, piece
  kPayload = 'p',     // job number, piece
  kQuarantine = 'q',  // the key of what could not be read
  kSetting = 's',     // name of a shared record
  kPartResult = 'w',  // wait key, index of the part
  kRegistration = 'R',  // number; 0: the last one given
  kReplica = 'z',       // see core/replica/local_rows.h; no space may come after this one
};

class Key final {
 public:
  static constexpr std::size_t kCapacity = 48;  // more than this is our own fault

  explicit Key(Space space) { u8(static_cast<std::uint8_t>(space)); }

  Key& u8(std::uint8_t value) { return number(value, 1); }
  Key& u32(std::uint32_t value) { return number(value, 4); }
  Key& u64(std::uint64_t value) { return number(value, 8); }
  Key& raw(BytesView bytes);

  BytesView view() const { return {bytes_.data(), size_}; }
  operator BytesView() const { return view(); }  // NOLINT: a Key is taken wherever bytes are

 private:
  Key& number(std::uint64_t value, unsigned width);

  std::array<char, kCapacity> bytes_;
  std::size_t size_ = 0;
};

// Reads back what Key wrote. The first thing that does not fit latches the failure; see done().
class KeyReader final {
 public:
  KeyReader(BytesView key, Space space);

  std::uint8_t u8() { return static_cast<std::uint8_t>(number(1)); }
  std::uint32_t u32() { return static_cast<std::uint32_t>(number(4)); }
  std::uint64_t u64() { return number(8); }
  BytesView raw(std::size_t size);

  bool done() const { return ok_ && left_.empty(); }  // everything fitted and nothing is left

 private:
  std::uint64_t number(unsigned width);

  BytesView left_;
  bool ok_ = true;
};

inline Key space(Space name) { return Key(name); }  // where a walk over a whole space begins
inline bool in_space(BytesView key, Space name) {
  return !key.empty() && key.front() == static_cast<char>(name);
}

inline Key meta(std::string_view name) { return Key(Space::kMeta).raw(name); }
inline Key view(std::uint64_t number) { return Key(Space::kView).u64(number); }
inline Key lane(std::uint32_t number) { return Key(Space::kLane).u32(number); }
inline Key contents(std::uint64_t first) { return Key(Space::kContents).u64(first); }
inline Key errors(std::uint64_t number) { return Key(Space::kErrors).u64(number); }
inline Key notes(std::uint64_t number) { return Key(Space::kNotes).u64(number); }
inline Key unique(std::uint64_t number) { return Key(Space::kUnique).u64(number); }
inline Key payload(std::uint64_t number) { return Key(Space::kPayload).u64(number); }
inline Key result(std::uint64_t number) { return Key(Space::kResult).u64(number); }
inline Key piece(Key first, unsigned n) { return n == 0 ? first : first.u32(n); }
inline Key registration(std::uint64_t number) { return Key(Space::kRegistration).u64(number); }
inline Key job_id(const JobId& id) { return Key(Space::kJobId).raw(id.raw()); }

// Longer than a Key may be: names are texts.
Bytes setting(std::string_view name);
std::optional<std::string_view> parse_setting(BytesView key);  // looks into `key`

struct Standings {
  std::uint64_t segment = 0;
  std::uint64_t serial = 0;  // the highest comes first
  bool operator==(const Standings&) const = default;
};
inline Key standings(const Standings& at) { return Key(Space::kStandings).u64(at.segment).u64(~at.serial); }

std::optional<std::uint64_t> parse_view(BytesView key);
std::optional<std::uint32_t> parse_lane(BytesView key);
std::optional<std::uint64_t> parse_contents(BytesView key);
std::optional<Standings> parse_standings(BytesView key);
std::optional<std::uint64_t> parse_registration(BytesView key);

// What only stores of format 1 have. No other row may get these letters.
namespace format1 {
inline constexpr Space kActive{'a'}, kDelayed{'d'}, kHistory{'h'}, kJob{'j'}, kReady{'r'}, kTopic{'t'};
inline Key job_numbers() { return meta("job-numbers"); }
}  // namespace format1

}  // namespace headrace::keys
