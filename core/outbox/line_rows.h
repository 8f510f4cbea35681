// What a line has in the store, and how that is read: docs/internals/store.md. Any thread; failures are kStore.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/call/fields.h"
#include "core/store/record.h"
#include "core/store/store.h"
#include "headrace/durable.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"

namespace headrace::outbox {

using Number = std::uint64_t;  // of a row in its line, from 1, through all lives of the store
using Epoch = std::uint64_t;   // one life of a node: drawn, as a restored store may count anew
inline constexpr std::uint8_t kRowVersion = 1;
inline constexpr Number kLastNumber = limits::kWindowCount;
// The DEAD rows that a stream has taken from other stores have no place in its order. They are
// numbered from here on, which is above every other row, and is still exact in JSON.
inline constexpr Number kAdoptedRows = 1'000'000'000'000'000;

// Of the stream that takes jobs to a node. No registration can have it, and operators don't see it.
inline constexpr const char* kTransfers = "/jobs";

struct LineName {
  enum class Kind : char { kInbox = 'i', kStream = 's', kUnrouted = 'u' };
  // The head comes first, so that no walk to it passes over what was erased.
  enum class Part : char { kHead = 'a', kLife = 'b', kChunk = 'c', kDead = 'd', kSent = 's' };

  Kind kind = Kind::kUnrouted;
  NodeId node{};  // that a stream leads to
  std::string name{};

  Bytes prefix() const;
  Bytes key(Part part, Number number = 0) const;
  auto operator<=>(const LineName&) const = default;
};

// Makes the other rows of its line count.
struct Head {
  Number tail = 0;          // the last one given
  Number done = 0;          // rows up to this one have left
  Number drop_to = 0;       // ... are to be dropped
  Number purged = 0;        // ... are not kept as SENT any more
  std::uint64_t bytes = 0;  // of those that wait
  bool paused = false;
  std::uint64_t generation = 0;  // see DurableRecord; 0: not known
  struct Front {
    std::uint64_t attempts = 0, crashes = 0;
    bool doomed = false;  // it is tried no more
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
    Number acked = 0;        // the receiver has passed it; those from there to `done` were dropped
    bool rejoining = false;  // a divergence is counted
    // For kTransfers: the jobs in all rows that the receiver has taken, and in the row under way.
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
    Number running_to = 0;  // with the callback
    Number alone_to = 0;    // were, when the process ended
    std::uint64_t evaluated = 0;
    bool spent = false;                  // its `count`
    std::optional<WallTime> last_yes{};  // for `every`
    void fields(auto& f) {
      f.number(running_to).number(alone_to).number(evaluated).flag(spent).time(last_yes);
    }
  } inbox{};

  void fields(auto& f) {
    f.number(tail, kLastNumber).number(done, tail).number(drop_to, tail).number(purged, done);
    f.number(bytes).flag(paused).one(front).one(counts).one(stream).one(inbox).number(generation);
  }
};

// Rows that one turn appended.
struct Chunk {
  Number first = 0, last = 0;
  Micros stamp{};                       // by the store's clock
  Bytes data{};                         // a bin for each
  std::vector<std::uint32_t> starts{};  // of these; none: they are damaged or missing
  Bytes damaged{};                      // what was found in their place

  bool readable() const { return !starts.empty(); }
  BytesView row(Number number) const;
  void put(WriteBatch& batch, const LineName& line) const;
};
// Those with the rows from `first` to `last`, without a gap, until they have `bytes`; one at least.
Result<std::vector<Chunk>> read_chunks(const Snapshot& store, const LineName& line, Number first,
                                       Number last, std::size_t bytes);

// A row by itself: DEAD, or SENT and kept.
struct ArchivedRow {
  Number number = 0;
  Micros stamp{};  // since when
  std::uint64_t attempts = 0;
  std::string error{};
  Bytes row{};
  bool damaged = false;  // `row` is what was found

  void fields(auto& f) {
    f.span(stamp).number(attempts).text(error, limits::kErrorBytes);
    f.bin(row, limits::kDurableRowBytes);
  }
};
inline LineName::Part shelf_of(RowState state) {
  return state == RowState::kDead ? LineName::Part::kDead : LineName::Part::kSent;
}
struct Page {
  std::vector<ArchivedRow> rows{};
  Number next = 0;  // more may follow behind it; 0: none
};
// Some of those behind `after`, up to `last`.
Result<Page> read_page(const Snapshot& store, const LineName& line, RowState state, Number after,
                       Number last);

struct FoundLine {
  LineName name{};
  Head head{};
  std::map<Number, Epoch> lives{};  // by the first number that each gave
  bool rebuilt = false;             // its head was damaged or missing
};
// What a crash has left ahead of a head is erased by `mend`, and what is damaged set aside.
Result<std::vector<FoundLine>> find_lines(const Snapshot& store, WriteBatch& mend);

// Calls use(rest of the key, value) from `from` on, while keys begin with `prefix` and it says true.
Result<void> walk(const Snapshot& store, BytesView prefix, BytesView from,
                  const std::function<bool(BytesView, BytesView)>& use);

template <typename T>
void put_row(WriteBatch& batch, BytesView key, T& value) {
  Bytes body;
  call::Put::whole(body, value);
  record::put(batch, key, kRowVersion, body);
}

// Empty if it is damaged.
BytesView unsealed(BytesView sealed);

}  // namespace headrace::outbox
