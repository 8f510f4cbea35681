// The rows that a replica keeps for itself, in a key space of their own. All other rows of its
// store belong to the set's node, and are the same at every replica with the same applied index.
#pragma once

#include "core/replica/members.h"
#include "core/store/keys.h"
#include "core/store/record.h"
#include "core/store/store.h"

namespace headrace::replica {

// The log comes last, so that a walk which leaves the node's rows stops before its erased entries.
inline keys::Key local_key(char name) {
  return keys::Key(keys::Space::kReplica).u8(static_cast<std::uint8_t>(name));
}
inline keys::Key entry_key(Index index) { return local_key('l').u64(index); }

// The last entry whose rows are in the store.
struct AppliedRow {
  static constexpr char kName = 'a';
  Index index = 0;

  void fields(auto& f) { f.number(index, kHighestNumber); }
};

// The last entry that is no longer in the log.
struct BaseRow {
  static constexpr char kName = 'b';
  Index index = 0;
  Term term = 0;

  void fields(auto& f) { f.number(index, kHighestNumber).number(term, kHighestNumber); }
};

// The Config as of the applied index.
struct ConfigRow {
  static constexpr char kName = 'c';
  Config config{};

  void fields(auto& f) { f.one(config); }
};

// The replica's persistent Raft state: its identity, term and vote.
struct BallotRow {
  static constexpr char kName = 'd';
  ReplicaId id{};
  NodeId host{};
  Bytes place{};  // Options::place. Empty until the replica is opened for the first time.
  Term term = 0;
  ReplicaId vote{};  // In that term.

  void fields(auto& f) {
    f.id(id).id(host).bin(place, limits::kChunkBytes).number(term, kHighestNumber).id(vote);
  }
};

inline constexpr std::uint8_t kLocalRowVersion = 1;

template <typename Row>
void put_row(WriteBatch& batch, Row row) {
  record::put(batch, local_key(Row::kName), kLocalRowVersion, call::to_bytes(std::move(row)));
}

// kStore if the row is missing or cannot be read.
template <typename Row>
Result<Row> get_row(const Snapshot& store) {
  const auto sealed = store.get(local_key(Row::kName));
  if (!sealed) return fail(sealed.error());
  if (!*sealed) return fail(Code::kStore, "a record of the replica's state is missing");
  const auto opened = record::open(**sealed);
  Row row;
  if (!opened || opened->version != kLocalRowVersion || !call::from_bytes(opened->body, row))
    return fail(Code::kStore, "a record of the replica's state cannot be read");
  return row;
}

}  // namespace headrace::replica
