#include "core/store/file_check.h"

#include <leveldb/env.h>
#include <leveldb/iterator.h>
#include <leveldb/options.h>
#include <leveldb/table.h>

#include <fstream>
#include <map>
#include <memory>
#include <vector>

#include "core/base/reason.h"
#include "core/store/file_formats/coding.h"
#include "core/store/file_formats/log_records.h"
#include "core/store/file_formats/manifest.h"
#include "core/store/files.h"

namespace headrace {

namespace {

namespace fs = std::filesystem;

using File = DatabaseFile;
using Files = DatabaseFiles;

tl::unexpected<Error> damaged_files(const std::string& what) {
  return fail(Code::kStore, Reason::kDamaged, what + kAfterDamage);
}

tl::unexpected<Error> lost(const std::string& what) {
  return damaged_files(
      what +
      ". The directory is incomplete: a file was lost, or it was copied while a node used it");
}

std::string shown(const fs::path& file) {
  return (file.parent_path().filename() / file.filename()).string();
}

bool ends_in_zero(const File& file) {
  std::ifstream in(file.path, std::ios::binary);
  return in.seekg(-1, std::ios::end) && in.get() == 0;
}

Result<void> cut_lost_tail(const File& file, const Log& note) {
  if (file.size == 0 || !ends_in_zero(file)) return {};
  const auto bytes = read_file(file.path);
  const auto at = bytes ? lost_tail(*bytes) : std::nullopt;
  if (!at) return {};
  const auto aside = fs::path(file.path) += ".cut";
  if (!cut_off(file.path, *at, aside)) {
    return fail(Code::kStore, "a power loss cut off the end of " + shown(file.path) +
                                  ", and its incomplete last record cannot be moved to " +
                                  shown(aside) +
                                  ": free some disk space and make the file writable");
  }
  if (note) {
    note(LogCode::warning("store.log_truncated"),
         "a power loss cut off the end of the last record in " + file.path.string() +
             ", which was not synced and not acknowledged as safe on disk; its " +
             std::to_string(file.size - *at) + " bytes are kept in " + aside.string());
  }
  return {};
}

// The sequence numbers of the rows that opening the database recovers. These are the rows of the
// logs, and all earlier rows, which are in tables.
class Rows final {
 public:
  Rows(const Files& files, const Manifest& manifest) : tables_end_(manifest.sequence + 1) {
    for (auto at = files.logs.lower_bound(manifest.log); at != files.logs.end(); ++at) {
      const auto bytes = read_file(at->second.path);
      if (!bytes) continue;
      std::uint64_t first = 0, end = 0;
      read_log(*bytes, [&](BytesView batch) {  // First sequence u64, count u32, the rows.
        if (batch.size() < 12) return;
        const auto number = coding::little_endian(batch.substr(0, 8));
        if (end == 0) first = number;
        end = number + coding::little_endian(batch.substr(8, 4));
      });
      if (end == 0) continue;
      if (at->first == manifest.log) tables_end_ = first;
      logs_.emplace_back(first, end);
    }
  }
  bool has(std::uint64_t number) const {
    if (number < tables_end_) return true;
    for (const auto& [first, end] : logs_) {
      if (number >= first && number < end) return true;
    }
    return false;
  }

 private:
  std::uint64_t tables_end_;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> logs_;
};

// Whether the table has rows that `rows` lacks. False for an unfinished table, which is unreadable.
bool has_more(const File& file, leveldb::Env& env, const Rows& rows) {
  leveldb::RandomAccessFile* opened = nullptr;
  if (!env.NewRandomAccessFile(file.path.string(), &opened).ok()) return false;
  const std::unique_ptr<leveldb::RandomAccessFile> bytes(opened);
  leveldb::Options options;
  options.env = &env;
  leveldb::Table* read = nullptr;
  if (!leveldb::Table::Open(options, bytes.get(), file.size, &read).ok()) return false;
  const std::unique_ptr<leveldb::Table> table(read);
  const std::unique_ptr<leveldb::Iterator> at(table->NewIterator({}));
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    const auto key = at->key();  // Its last 8 bytes are the row's kind and sequence number.
    if (key.size() < 8) continue;
    if (!rows.has(coding::little_endian({key.data() + key.size() - 7, 7}))) return true;
  }
  return false;
}

Result<void> check_length(const File& file) {
  Bytes block(file.size % kLogBlock, '\0');
  const auto size = static_cast<std::streamsize>(block.size());
  std::ifstream(file.path, std::ios::binary).seekg(-size, std::ios::end).read(block.data(), size);
  if (!has_wrong_length(block)) return {};
  return damaged_files("a record in " + shown(file.path) + " has a wrong length");
}

}  // namespace

std::vector<std::string> misfits_of(const Files& files, const Manifest& manifest,
                                    leveldb::Env& env) {
  std::vector<std::string> found;
  for (const auto& [number, size] : manifest.tables) {
    const auto at = files.tables.find(number);
    if (at == files.tables.end()) {
      found.push_back("table " + std::to_string(number) + " is missing in db");
    } else if (at->second.size < size) {
      found.push_back(shown(at->second.path) + " has " + std::to_string(at->second.size) +
                      " of its " + std::to_string(size) + " bytes");
    }
  }
  if (manifest.log != 0 && !files.logs.contains(manifest.log)) {
    found.push_back("log " + std::to_string(manifest.log) + " is missing in db");
  }
  if (!files.logs.empty()) {
    if (const auto log = emptied_log(files.logs.begin()->second.path.parent_path(), manifest.log))
      found.push_back(shown(*log) + " had data, but another program has emptied or replaced it");
  }
  std::unique_ptr<Rows> rows;
  for (const auto& [number, file] : files.tables) {
    if (manifest.tables.contains(number)) continue;
    if (!rows) rows = std::make_unique<Rows>(files, manifest);
    if (has_more(file, env, *rows)) {
      found.push_back(shown(file.path) + " has data that the MANIFEST file in db does not list");
    }
  }
  return found;
}

void remove_leftovers(const fs::path& database) {
  const auto name = manifest_name(database);
  const auto bytes = name ? read_file(database / *name) : std::nullopt;
  const auto manifest = bytes ? read_manifest(*bytes) : std::nullopt;
  // The manifest's last record may have dropped tables without having been synced.
  if (!manifest || !sync_path(database) || !sync_path(database / *name)) return;
  std::error_code ignored;
  for (const auto& [number, file] : list_files(database).tables) {
    if (!manifest->tables.contains(number)) fs::remove(file.path, ignored);
  }
}

Result<void> check_files(const fs::path& database, leveldb::Env& env, const Log& note) {
  const auto files = list_files(database);
  const auto name = manifest_name(database);
  if (!name) {
    if (files.logs.empty() && files.tables.empty()) return {};
    return lost("db/CURRENT is missing or damaged, although db contains data");
  }
  std::error_code missing;
  const File manifest{database / *name, fs::file_size(database / *name, missing)};
  if (missing) return lost(shown(manifest.path) + " is missing, although db/CURRENT names it");
  if (auto right = check_length(manifest); !right) return right;
  if (auto cut = cut_lost_tail(manifest, note); !cut) return cut;
  const auto bytes = read_file(manifest.path);
  const auto listed = bytes ? read_manifest(*bytes) : std::nullopt;
  if (!bytes) return {};  // LevelDB reports the cause.
  if (!listed) return damaged_files(shown(manifest.path) + " cannot be read");
  if (const auto wrong = misfits_of(files, *listed, env); !wrong.empty()) return lost(wrong[0]);
  for (auto log = files.logs.lower_bound(listed->log); log != files.logs.end(); ++log) {
    if (auto right = check_length(log->second); !right) return right;
  }
  // Only the newest log was being written.
  for (auto log = files.logs.rbegin(); log != files.logs.rend(); ++log) {
    if (log->second.size == 0) continue;
    if (auto cut = cut_lost_tail(log->second, note); !cut) return cut;
    break;
  }
  return {};
}

}  // namespace headrace
