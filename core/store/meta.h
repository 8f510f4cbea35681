// What a node knows of itself, kept under names in the meta space: typed, one function each way.
//
// Reading fails with kStore, naming the fact, if what is stored cannot be read. Writing goes into
// the caller's batch. Any thread that may use the snapshot or the batch.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "core/store/store.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::meta {

// Of the whole layout on disk. Raised when an older program would misread a store. A node reads all
// earlier formats, and writes this one with each incarnation.
inline constexpr std::uint64_t kFormatVersion = 4;

Result<std::optional<std::uint64_t>> format_version(const Snapshot& snapshot);
void set_format_version(WriteBatch& batch, std::uint64_t version);

// Changes nothing, but makes the batch a commit for whose sync the caller can wait.
void touch(WriteBatch& batch);

// The incarnation of the last start; 0 before the first.
Result<Incarnation> last_incarnation(const Snapshot& snapshot);
void set_last_incarnation(WriteBatch& batch, Incarnation incarnation);
// What this start is to be called: above the last one even if the clock went backwards.
Incarnation next_incarnation(Incarnation last, WallTime now);

// The last commit, written by itself: they are numbered through all lives of a store.
Result<std::uint64_t> commits(const Snapshot& snapshot);
void set_commits(WriteBatch& batch, std::uint64_t number);

// Who this node is and whom it remembers: bytes that member and peer give a meaning; empty if never
// set.
Result<Bytes> identity(const Snapshot& snapshot);
void set_identity(WriteBatch& batch, BytesView identity);
// The name that the node's options gave it at its last start with a name.
Result<Bytes> given_name(const Snapshot& snapshot);
void set_given_name(WriteBatch& batch, BytesView name);
Result<Bytes> peers(const Snapshot& snapshot);
void set_peers(WriteBatch& batch, BytesView peers);
// Likewise: where its directory lay.
Result<Bytes> place(const Snapshot& snapshot);
void set_place(WriteBatch& batch, BytesView place);
// Whether the directory, now at `now`, has come from another place. If no place is on record, only
// the operator's word `moved` tells.
bool has_moved(const Snapshot& snapshot, BytesView now, bool moved);
// The store's generation, and the highest that it has heard of for itself; 0 if never set.
struct Generation {
  std::uint64_t own = 0;
  std::uint64_t highest = 0;
};
Result<Generation> generation(const Snapshot& snapshot);
void set_generation(WriteBatch& batch, const Generation& generation);
// Its heir, once it has retired and another node knows that.
Result<Bytes> retired(const Snapshot& snapshot);
void set_retired(WriteBatch& batch, BytesView heir);
// The ID and the name of the replica set in which the node keeps its jobs. Empty if there is none.
Result<Bytes> used_set(const Snapshot& snapshot);
void set_used_set(WriteBatch& batch, BytesView set);
// Only in the store of a replica set. See core/engine/succession/owing_hosts.h.
struct AwaitedHosts {
  std::set<NodeId> undeclared{}, given_up{};

  bool operator==(const AwaitedHosts&) const = default;
};
Result<AwaitedHosts> awaited_hosts(const Snapshot& snapshot);
void set_awaited_hosts(WriteBatch& batch, const AwaitedHosts& hosts);

// The highest counter of a shared record that was removed and has been forgotten; 0 if none was.
Result<std::uint64_t> settings_forgotten(const Snapshot& snapshot);
void set_settings_forgotten(WriteBatch& batch, std::uint64_t counter);

}  // namespace headrace::meta
