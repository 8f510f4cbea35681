// Helpers for reading and writing the rows of jobs. Reads fail with kStore. A `sealed` value is a
// row as stored, with its version and checksum (core/store/record.h).
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/job_store/record.h"
#include "core/store/keys.h"
#include "core/store/record.h"
#include "core/store/store.h"

namespace headrace::job {

inline tl::unexpected<Error> damaged(const std::string& what) {
  return fail(Code::kStore, what + " is missing or damaged");
}

inline void put_number(WriteBatch& batch, BytesView key, std::uint64_t number) {
  Bytes body;
  wire::Writer(body).u64(number);
  record::put(batch, key, kRecordVersion, body);
}

inline void erase_pieces(WriteBatch& batch, const keys::Key& first, std::uint64_t bytes) {
  for (unsigned n = 0; n * kPieceBytes < bytes; ++n) batch.erase(keys::piece(first, n));
}

// The reader is empty if the row is damaged.
inline wire::Reader body_of(BytesView sealed) {
  const auto opened = record::open(sealed);
  return wire::Reader(opened ? opened->body : BytesView{});
}

// Returns nullopt if there is no such row.
inline Result<std::optional<Bytes>> read_body(const Snapshot& snapshot, BytesView key) {
  auto row = snapshot.get(key);
  if (!row || !*row) return row;
  if (const auto opened = record::open(**row); !opened) return fail(opened.error());
  (*row)->erase(0, record::kHeadBytes);
  return row;
}

// Calls use(key, sealed) -> Result<void> for each row from `from` to the end of its space.
template <typename Use>
Result<void> each_row(const Snapshot& snapshot, BytesView from, Use&& use) {
  const auto cursor = snapshot.cursor();
  for (cursor->seek(from); cursor->valid() && cursor->key().starts_with(from.front());
       cursor->next()) {
    if (auto used = use(cursor->key(), cursor->value()); !used) return used;
  }
  return cursor->status();
}

}  // namespace headrace::job
