// The stored form of a Line: see docs/internals/store.md. Any thread may call. Errors are kStore.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/base/words.h"
#include "core/call/durable_calls.h"
#include "core/call/fields.h"
#include "core/store/record.h"
#include "core/store/store.h"
#include "headrace/durable.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"

namespace headrace::outbox {

using Number = std::uint64_t;  // A row's position in its line. Counts from 1, across restarts.
using Epoch = std::uint64_t;   // One start of a node. Random, as a restored store reuses numbers.
inline constexpr std::uint8_t kRowVersion = 1;
inline constexpr Number kLastNumber = limits::kWindowCount;
// The DEAD rows that a stream has taken from other stores have no place in its order. They are
// numbered from here on, which is above every other row, and is still exact in JSON.
inline constexpr Number kAdoptedRows = 1'000'000'000'000'000;

// The name of a job transfer stream. No registration can have the name, and no list shows it.
inline constexpr const char* kTransfers = "/jobs";

struct LineName {
  enum class Kind : char { kInbox = 'i', kStream = 's', kUnrouted = 'u' };
  // The head sorts first, so that a seek to the head passes no erased keys. kLife holds the epochs.
  enum class Part : char { kHead = 'a', kLife = 'b', kChunk = 'c', kDead = 'd', kSent = 's' };

  Kind kind = Kind::kUnrouted;
  NodeId node{};  // The destination of a stream.
  std::string name{};

  Bytes prefix() const;
  Bytes key(Part part, Number number = 0) const;
  auto operator<=>(const LineName&) const = default;
};

// A line's cursor record. The other rows of the line are valid only as far as the head covers them.
struct Head {
  Number tail = 0;          // The last appended row.
  Number done = 0;          // The rows up to this one have left.
  Number drop_to = 0;       // The rows up to this one are to be dropped.
  Number purged = 0;        // The rows up to this one are no longer kept as SENT.
  std::uint64_t bytes = 0;  // The size of the pending rows.
  bool paused = false;
  std::uint64_t generation = 0;  // See DurableRecord. 0 means unknown.
  struct Front {
    std::uint64_t attempts = 0, crashes = 0;
    bool doomed = false;  // The first row gets no further attempt.
    std::string error{};
    void fields(auto& f) {
      f.number(attempts).number(crashes).flag(doomed).text(error, limits::kErrorBytes);
    }
  } front{};
  struct Counts {  // as in DestinationInfo
    std::uint64_t sent = 0, kept = 0, dead = 0, dropped = 0, unreadable = 0, skipped = 0;
    std::uint64_t diverged = 0, lost = 0;
    void fields(auto& f) {
      f.number(sent).number(kept).number(dead).number(dropped).number(unreadable).number(skipped);
      f.number(diverged).number(lost);
    }
  } counts{};
  struct OfStream {
    Number acked = 0;        // The receiver's mark. Later rows up to `done` were dropped.
    bool rejoining = false;  // The present divergence has been counted.
    // For kTransfers: the jobs in all rows that the receiver has taken, and in the row in flight.
    std::uint64_t jobs = 0, jobs_under_way = 0;
    Number moved_to = 0;  // The rows up to this one that had not left have moved to another store.
    std::uint64_t adopted = 0;  // How many DEAD rows have ever come from other stores.
    // The node of the newest other registration with this name. The rows after `shared_after` were
    // routed while that registration was known, so it needs no second copy of them.
    NodeId namesake{};
    Number shared_after = 0;
    void fields(auto& f) {
      f.number(acked).flag(rejoining).later(jobs, std::uint64_t{0});
      f.later(jobs_under_way, std::uint64_t{0}).later(moved_to, Number{0});
      f.later(adopted, std::uint64_t{0}).later(namesake, NodeId{}).later(shared_after, Number{0});
    }
  } stream{};
  struct OfInbox {
    Number running_to = 0;  // The callback has the rows up to this one.
    Number alone_to = 0;    // The same at a crash. These rows are delivered one by one.
    std::uint64_t evaluated = 0;
    bool spent = false;                  // The registration's `count` has run out.
    std::optional<WallTime> last_yes{};  // The last event that passed `every`.
    void fields(auto& f) {
      f.number(running_to).number(alone_to).number(evaluated).flag(spent).time(last_yes);
    }
  } inbox{};
  // The last replay of an inbox. It copies SENT rows to the end of the pending rows.
  struct Replay {
    EventId id{};
    WallTime since{};
    Number after = 0, last = 0;  // The SENT rows that remain to be read.
    call::ReplayReport report{};
    std::string failure{};  // Why the replay has ended early.

    bool runs() const { return after < last; }
    void abort(std::string_view why) {
      last = after;
      failure = fit_text(why, limits::kErrorBytes);
    }
    void fields(auto& f) {
      f.id(id).time(since).number(after).number(last).one(report).later(failure, std::string{});
    }
  } replay{};

  void fields(auto& f) {
    f.number(tail, kLastNumber).number(done, tail).number(drop_to, tail).number(purged, done);
    f.number(bytes).flag(paused).one(front).one(counts).one(stream).one(inbox).number(generation);
    f.later_if(!replay.id.is_zero(), [&] { f.one(replay); });
  }
};

// Rows that one turn appended, which are stored under one key.
struct Chunk {
  Number first = 0, last = 0;
  Micros stamp{};                       // by the store's clock
  Bytes data{};                         // One msgpack bin for each row.
  std::vector<std::uint32_t> starts{};  // Offsets in `data`. Empty if damaged or missing.
  Bytes damaged{};                      // The stored bytes, if they are damaged.

  bool readable() const { return !starts.empty(); }
  BytesView row(Number number) const;
  void put(WriteBatch& batch, const LineName& line) const;
};
// Reads the consecutive chunks for the rows `first` to `last`, up to `bytes`, but at least one.
Result<std::vector<Chunk>> read_chunks(const Snapshot& store, const LineName& line, Number first,
                                       Number last, std::size_t bytes);

// A row under its own key: a DEAD row, or a SENT row that is retained.
struct ArchivedRow {
  Number number = 0;
  Micros stamp{};  // When the row was archived.
  std::uint64_t attempts = 0;
  std::string error{};
  Bytes row{};
  bool damaged = false;  // If set, `row` holds the damaged bytes.

  void fields(auto& f) {
    f.span(stamp).number(attempts).text(error, limits::kErrorBytes);
    f.bin(row, limits::kDurableRowBytes);
  }
};
// The key range of the DEAD or SENT rows.
inline LineName::Part shelf_of(RowState state) {
  return state == RowState::kDead ? LineName::Part::kDead : LineName::Part::kSent;
}
struct Page {
  std::vector<ArchivedRow> rows{};
  Number next = 0;  // More rows may follow after this number. 0 means that none follow.
};
// Reads one page of the rows after `after`, up to `last`.
Result<Page> read_page(const Snapshot& store, const LineName& line, RowState state, Number after,
                       Number last);

struct FoundLine {
  LineName name{};
  Head head{};
  std::map<Number, Epoch> lives{};  // Each epoch, by the first row that it appended.
  bool rebuilt = false;             // The head was damaged or missing.
};
// Fills `mend` to erase the rows that a crash has left beyond a head, and to quarantine damage.
Result<std::vector<FoundLine>> find_lines(const Snapshot& store, WriteBatch& mend);

// Calls use(rest of key, value) for the keys with `prefix`, from `from` on, while it returns true.
Result<void> walk(const Snapshot& store, BytesView prefix, BytesView from,
                  const std::function<bool(BytesView, BytesView)>& use);

template <typename T>
void put_row(WriteBatch& batch, BytesView key, T& value) {
  Bytes body;
  call::Put::whole(body, value);
  record::put(batch, key, kRowVersion, body);
}

// Returns the body of a checksummed record, or an empty view if the record is damaged.
BytesView unsealed(BytesView sealed);

}  // namespace headrace::outbox
