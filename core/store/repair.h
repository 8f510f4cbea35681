// Looking through a data directory that no node uses, and making a sound one of what is left of it.
// Rows are known by their first letter and their seal alone.
//
// Both change nothing in `data`, keep nodes out of it meanwhile, and block on the disk. Damage is no
// failure. kInvalid: no store there. kInUse: a node has it. kStore: a disk failed.
#pragma once

#include <map>

#include "core/store/backup.h"
#include "core/store/salvage.h"
#include "core/store/store.h"

namespace headrace {

struct Survey {
  struct Count {
    std::uint64_t rows = 0, bytes = 0;
    std::uint64_t unreadable = 0;  // of these rows: their seal is wrong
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

// Makes the directory `target` as back_up() does; unreadable rows are in quarantine there. `settle`
// makes the others fit each other. A store of a newer format is refused.
Result<Repaired> repair(const std::filesystem::path& data, const std::filesystem::path& target,
                        bool with_identity, const std::function<Result<void>(Store&)>& settle,
                        const AddToCopy& add = {});

}  // namespace headrace
