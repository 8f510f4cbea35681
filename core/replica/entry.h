// Entry: one entry of the replicated log, which is either a write batch or a Config.
//
// The same bytes are stored and sent, so one checksum covers the whole way from the primary's
// memory to a backup's disk. docs/internals/store.md describes the bytes. Copies of an Entry
// share them.
#pragma once

#include <memory>
#include <optional>

#include "core/replica/members.h"
#include "core/store/batch.h"

namespace headrace::replica {

class Entry final {
 public:
  Entry() = default;
  Entry(Term term, const WriteBatch& rows);
  Entry(Term term, Config config);
  // Returns nothing if the checksum differs, the content is malformed, or a row is a local one.
  static std::optional<Entry> open(Bytes sealed);

  explicit operator bool() const { return sealed_ != nullptr; }
  const Bytes& sealed() const { return *sealed_; }
  Term term() const;
  std::optional<Config> config() const;
  // Appends the entry's puts and erases. A Config has none.
  void apply(WriteBatch& batch) const;

 private:
  std::shared_ptr<const Bytes> sealed_;
};

}  // namespace headrace::replica
