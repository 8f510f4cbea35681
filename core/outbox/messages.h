// What the two ends of a stream say: [kind, the sender's life, fields...]. Any of it may be lost,
// repeated or late.
#pragma once

#include "core/outbox/line_rows.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {

// Names a row: a store that was restored gives its numbers again, but in another life.
struct Position {
  Epoch epoch = 0;
  Number number = 0;

  bool operator==(const Position&) const = default;
  std::uint64_t receipt() const { return epoch + number; }  // of no other row, as epochs are drawn
  void fields(auto& f) { f.number(epoch).number(number, kLastNumber); }
};

struct Range {
  Epoch epoch = 0;
  Number first = 0, last = 0;

  void fields(auto& f) { f.number(epoch).number(last, kLastNumber).number(first, last); }
};

// The receiver's mark is not where the sender is: it is to be.
struct Rejoin {
  Epoch receiver = 0;
  Position from{}, to{};
  std::uint64_t count = 0;  // of rows that were sent, and are not there
  std::vector<Range> lost{};
  std::uint64_t jobs = 0;       // As Rows::jobs, at `to`.
  std::uint64_t lost_jobs = 0;  // The jobs in the `count` rows. 0: none, or not known.

  void fields(auto& f) {
    f.number(receiver).one(from).one(to).number(count).list(lost, limits::kStreamMemory + 1);
    f.later(jobs, std::uint64_t{0}).later(lost_jobs, std::uint64_t{0});
  }
};

// Asks where the receiver is. On the data lane, so that it comes behind all rows that come at all.
struct Open {
  static constexpr wire::Kind kKind = wire::Kind::kStreamOpen;
  Epoch sender = 0;
  std::string name{};
  std::uint64_t nonce = 0;
  Number settled = 0;  // up to here the sender knows what was skipped
  std::optional<Rejoin> rejoin{};
  std::uint64_t generation = 0;  // of the registration, as the sender knows it

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes)
        .number(nonce)
        .number(settled)
        .maybe(rejoin)
        .number(generation);
  }
};

// Those behind `before`, all of one epoch.
struct Rows {
  static constexpr wire::Kind kKind = wire::Kind::kStreamRows;
  Epoch sender = 0;
  std::string name{};
  Epoch receiver = 0;
  std::uint64_t round = 0;  // no row is sent twice in one
  Number settled = 0;
  Position before{};
  Epoch epoch = 0;
  std::uint64_t skip = 0;  // so many will not come
  Bytes rows{};            // else: a bin for each
  std::uint64_t jobs = 0;  // For kTransfers: the jobs of the stream so far, including these rows.
  bool moved = false;      // The skipped rows will come from another store.

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes).number(receiver).number(round).number(settled);
    f.one(before).number(epoch).number(skip, kLastNumber - before.number).payload(rows);
    f.later(jobs, std::uint64_t{0}).later(moved, false);
  }
};

// Of the row behind the mark.
struct Refusal {
  bool for_good = false;
  std::string why{};
  std::uint64_t round = 0;

  void fields(auto& f) { f.flag(for_good).text(why, limits::kErrorBytes).number(round); }
};

// What is on the receiver's disk.
struct Ack {
  static constexpr wire::Kind kKind = wire::Kind::kStreamAck;
  Epoch sender = 0;
  std::string name{};
  Epoch receiver = 0;
  std::uint64_t nonce = 0;    // of the Open that it answers
  std::uint64_t counter = 0;  // of acks in that life
  Position mark{};
  std::uint64_t window = 0;        // bytes
  std::string closed{};            // why that is 0
  std::vector<Position> passed{};  // with a nonce: the highest of each epoch
  std::vector<Range> skipped{};    // passed and not stored
  std::optional<Refusal> refusal{};
  std::uint64_t jobs = 0;  // As Rows::jobs, at `mark`. 0: none, or not known.

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes).number(receiver).number(nonce).number(counter);
    f.one(mark).number(window).text(closed, limits::kErrorBytes);
    f.list(passed, limits::kStreamMemory).list(skipped, limits::kStreamMemory).maybe(refusal);
    f.later(jobs, std::uint64_t{0});
  }
};

template <typename Message>
Bytes to_message(Message message, const call::Cut* cut = nullptr) {
  Bytes bytes;
  call::Put::message(bytes, Message::kKind, message.sender, message, cut);
  return bytes;
}

// `in`: behind the kind.
template <typename Message>
bool read_message(wire::Reader& in, Message& message, const call::Join* join = nullptr) {
  message.sender = in.u64();
  return call::Get::rest(in, message, join) && in.ok();
}

}  // namespace headrace::outbox
