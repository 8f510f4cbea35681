// Checks a data directory that no node uses, and builds a sound one from its readable data. Only
// the first letter of a row's key and the row's checksum are interpreted.
//
// Both functions leave `data` unchanged, lock nodes out of it, and block on the disk. Damage is not
// an error. They fail with kInvalid (no store), kInUse (a node uses it) or kStore (disk error).
#pragma once

#include <map>

#include "core/store/backup.h"
#include "core/store/salvage.h"
#include "core/store/store.h"

namespace headrace {

// The result of checking a data directory.
struct Survey {
  struct Count {
    std::uint64_t rows = 0, bytes = 0;
    std::uint64_t unreadable = 0;  // How many of these rows have a wrong checksum.
  };
  std::map<char, Count> spaces;
  FileFindings files;

  Count total() const;
  bool sound() const { return files.damage.empty() && total().unreadable == 0; }
};

Result<Survey> survey(const std::filesystem::path& data, const UseRow& use = {});

struct Repaired {
  Survey before, after;
};

// `was_sound` says that the original has no damage.
using SettleCopy = std::function<Result<void>(Store& copy, bool was_sound)>;

// Creates the directory `target` as back_up() does, with the unreadable rows in quarantine.
// `settle` makes the other rows consistent. The copy has the current format, and a store of a newer
// format is refused.
Result<Repaired> repair(const std::filesystem::path& data, const std::filesystem::path& target,
                        bool with_identity, const SettleCopy& settle, const AddToCopy& add = {});

}  // namespace headrace
