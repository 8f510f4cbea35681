// The checks and repairs that must happen before LevelDB opens a database.
//
// LevelDB deletes each table that its manifest does not name, as a leftover of a compaction, and
// treats a missing log as empty. So if the manifest is older than the other files (after a copy of
// a store in use, or the loss of a file), acknowledged rows would be lost silently. Also, a power
// loss may leave zeros that LevelDB treats as damage.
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

// Fails with kStore, the cause and the remedy if opening the database would lose rows. Deletes
// nothing. A record whose end was lost in a power failure is copied to a separate file, cut off,
// and logged through `note`. LevelDB finds other damage itself. Blocks on the disk, usually for a
// few small reads, because logs and tables are read only if they look wrong.
Result<void> check_files(const std::filesystem::path& database, leveldb::Env& env, const Log& note);

// Call after check_files(). Removes the tables of an unfinished compaction. LevelDB does so only
// after it has opened, but it may need their space to open.
void remove_leftovers(const std::filesystem::path& database);

// Describes each file that is missing, too short, or has rows unknown to the manifest. Only reads.
std::vector<std::string> misfits_of(const DatabaseFiles& files, const Manifest& manifest,
                                    leveldb::Env& env);

// The end of each message that reports damage.
inline constexpr const char* kAfterDamage =
    ". Nothing was deleted; restore the directory from a backup, or run `headrace store repair` to "
    "save the readable data into a new directory";

}  // namespace headrace
