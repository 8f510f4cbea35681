// What is to be seen to before LevelDB opens a database.
//
// It deletes each table that its manifest does not name, as what an unfinished compaction has left,
// and it takes a log that is missing for an empty one. So if the manifest is older than the other
// files (a copy made while a program wrote, a file that was lost), acknowledged rows would go
// without a word. And a power loss may leave zeros where it finds damage.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/store/file_formats/manifest.h"
#include "core/store/files.h"
#include "headrace/error.h"

namespace leveldb {
class Env;
}  // namespace leveldb

namespace headrace {

// kStore, with what is wrong and what to do: opening it would lose rows. Deletes nothing. Cuts off a
// record whose end a power loss took, once it is copied to a file beside it, and tells `note`.
// Other damage is for LevelDB to find. Blocks on the disk, mostly for a few small reads: it reads
// logs and tables only where they look wrong.
Result<void> check_files(const std::filesystem::path& database, leveldb::Env& env, const Log& note);

// After check_files(): removes the tables of a compaction that did not end. LevelDB does so only
// when it has opened, for which it may need their space.
void remove_leftovers(const std::filesystem::path& database);

// Each file that is missing, too short, or has rows that the manifest knows nothing of. Only reads.
std::vector<std::string> misfits_of(const DatabaseFiles& files, const Manifest& manifest,
                                    leveldb::Env& env);

// The end of each message that tells of damage.
inline constexpr const char* kAfterDamage =
    ". Nothing was deleted; restore the directory from a backup, or run `headrace store repair` to "
    "save the readable data into a new directory";

}  // namespace headrace
