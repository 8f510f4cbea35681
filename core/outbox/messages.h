// The messages between the two ends of a stream: [kind, the sender's epoch, fields...]. Any message
// may be lost, duplicated or late.
#pragma once

#include "core/outbox/line_rows.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {

// Identifies a row. A restored store reuses numbers, but in another epoch.
struct Position {
  Epoch epoch = 0;
  Number number = 0;

  bool operator==(const Position&) const = default;
  std::uint64_t receipt() const { return epoch + number; }  // Unique, because epochs are random.
  void fields(auto& f) { f.number(epoch).number(number, kLastNumber); }
};

struct Range {
  Epoch epoch = 0;
  Number first = 0, last = 0;

  void fields(auto& f) { f.number(epoch).number(last, kLastNumber).number(first, last); }
};

// Moves the receiver's mark to the sender's position, after the two ends have diverged.
struct Rejoin {
  Epoch receiver = 0;
  Position from{}, to{};
  std::uint64_t count = 0;  // The rows that were sent, but are missing at the receiver.
  std::vector<Range> lost{};
  std::uint64_t jobs = 0;       // As Rows::jobs, at `to`.
  std::uint64_t lost_jobs = 0;  // The jobs in the `count` rows. 0: none, or not known.

  void fields(auto& f) {
    f.number(receiver).one(from).one(to).number(count).list(lost, limits::kStreamMemory + 1);
    f.number(jobs).number(lost_jobs);
  }
};

// Asks for the receiver's mark. Uses the data lane, so it arrives after all rows that arrive.
struct Open {
  static constexpr wire::Kind kKind = wire::Kind::kStreamOpen;
  Epoch sender = 0;
  std::string name{};
  std::uint64_t nonce = 0;
  Number settled = 0;  // The sender knows which rows up to this one were skipped.
  std::optional<Rejoin> rejoin{};
  std::uint64_t generation = 0;  // The registration's generation, as the sender knows it.

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes)
        .number(nonce)
        .number(settled)
        .maybe(rejoin)
        .number(generation);
  }
};

// The rows that follow `before`. All have the same epoch.
struct Rows {
  static constexpr wire::Kind kKind = wire::Kind::kStreamRows;
  Epoch sender = 0;
  std::string name{};
  Epoch receiver = 0;
  std::uint64_t round = 0;  // No row is sent twice in one round.
  Number settled = 0;
  Position before{};
  Epoch epoch = 0;
  std::uint64_t skip = 0;  // The number of rows that will never be sent.
  Bytes rows{};            // If `skip` is 0, one msgpack bin for each row.
  std::uint64_t jobs = 0;  // For kTransfers: the jobs of the stream so far, including these rows.
  bool moved = false;      // The skipped rows will come from another store.

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes).number(receiver).number(round).number(settled);
    f.one(before).number(epoch).number(skip, kLastNumber - before.number).payload(rows);
    f.number(jobs).flag(moved);
  }
};

// Why the row after the mark was refused.
struct Refusal {
  bool for_good = false;
  std::string why{};
  std::uint64_t round = 0;

  void fields(auto& f) { f.flag(for_good).text(why, limits::kErrorBytes).number(round); }
};

// Reports what the receiver has on disk.
struct Ack {
  static constexpr wire::Kind kKind = wire::Kind::kStreamAck;
  Epoch sender = 0;
  std::string name{};
  Epoch receiver = 0;
  std::uint64_t nonce = 0;    // The nonce of the Open that this ack answers.
  std::uint64_t counter = 0;  // Counts the acks in the receiver's epoch.
  Position mark{};
  std::uint64_t window = 0;        // bytes
  std::string closed{};            // Why the window is 0.
  std::vector<Position> passed{};  // Only with a nonce: the highest position of each epoch.
  std::vector<Range> skipped{};    // The rows that were passed but not stored.
  std::optional<Refusal> refusal{};
  std::uint64_t jobs = 0;  // As Rows::jobs, at `mark`. 0: none, or not known.

  void fields(auto& f) {
    f.text(name, limits::kDurableNameBytes).number(receiver).number(nonce).number(counter);
    f.one(mark).number(window).text(closed, limits::kErrorBytes);
    f.list(passed, limits::kStreamMemory).list(skipped, limits::kStreamMemory).maybe(refusal);
    f.number(jobs);
  }
};

template <typename Message>
Bytes to_message(Message message, const call::Cut* cut = nullptr) {
  Bytes bytes;
  call::Put::message(bytes, Message::kKind, message.sender, message, cut);
  return bytes;
}

// `in` must be positioned after the kind.
template <typename Message>
bool read_message(wire::Reader& in, Message& message, const call::Join* join = nullptr) {
  message.sender = in.u64();
  return call::Get::rest(in, message, join) && in.ok();
}

}  // namespace headrace::outbox
