// A replicated row which says that the set's data may have gaps, such as a job without its payload.
// All replicas share these gaps, so a missing row no longer shows that one replica is damaged.
#pragma once

#include "core/store/keys.h"
#include "core/store/record.h"
#include "core/store/store.h"

namespace headrace::hosting {

inline keys::Key gaps_key() { return keys::meta("gaps"); }

inline void allow_gaps(WriteBatch& batch) {
  constexpr std::uint8_t kVersion = 1;
  record::put(batch, gaps_key(), kVersion, {});
}

// Blocks. Returns false if the row cannot be read.
inline bool allows_gaps(Store& store) {
  const auto row =
      store.snapshot().and_then([](const auto& rows) { return rows->get(gaps_key()); });
  return row && row->has_value();
}

}  // namespace headrace::hosting
