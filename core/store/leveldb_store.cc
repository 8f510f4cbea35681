#include "core/store/leveldb_store.h"

#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/options.h>
#include <leveldb/write_batch.h>

#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/store/compaction_env.h"
#include "core/store/env.h"
#include "core/store/file_check.h"
#include "core/store/file_watch.h"
#include "core/store/files.h"
#include "core/store/foreign_file.h"
#include "core/store/leveldb_snapshot.h"
#include "core/store/leveldb_status.h"
#include "core/store/meta.h"
#include "core/store/reclaimer.h"

namespace headrace {

namespace {

// A batch with a large payload in it is no reason to keep that much memory for good.
constexpr std::size_t kStagingKept = 4 << 20;
// In write buffers: twelve tables of level 0, and what lies below them.
constexpr std::uint64_t kLargestCompaction = 32;

leveldb::Slice slice(BytesView bytes) { return {bytes.data(), bytes.size()}; }

// True if it erases something.
bool stage(const WriteBatch& batch, leveldb::WriteBatch& staging) {
  staging.Clear();
  bool erases = false;
  batch.each([&](BytesView key, BytesView value) { staging.Put(slice(key), slice(value)); },
             [&](BytesView key) {
               staging.Delete(slice(key));
               erases = true;
             });
  return erases;
}

// After a flush, LevelDB deletes the previous log in the background, and a close would cut that short.
void await_single_log(const std::filesystem::path& database) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  while (list_files(database).logs.size() > 1 && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
}

// For example "db/000003.log and 2 other files".
std::string name_files(const std::vector<std::string>& paths, const std::filesystem::path& directory) {
  const auto first = std::filesystem::path(paths.front()).lexically_relative(directory).string();
  return paths.size() == 1 ? first : first + " and " + count_of(paths.size() - 1, "other file");
}

tl::unexpected<Error> cannot_open(const std::filesystem::path& directory, const std::string& why,
                                  Reason reason = Reason::kNone) {
  return fail(Code::kStore, reason, "the store in " + directory.string() + " cannot be opened: " + why);
}

}  // namespace

LevelDbStore::LevelDbStore(std::filesystem::path directory, LevelDbOptions options,
                           DirectoryHold hold)
    : directory_(std::move(directory)),
      database_(directory_ / "db"),
      options_(std::move(options)),
      hold_(std::move(hold)),
      space_(directory_, options_.reserve, options_.ballast, options_.space, options_.note),
      own_env_(options_.env == nullptr ? std::make_unique<PreadEnv>() : nullptr),
      files_(std::make_unique<FileWatch>(options_.env == nullptr ? own_env_.get() : options_.env, database_)),
      compactions_(std::make_unique<CompactionEnv>(
          files_.get(),
          [this] { static_cast<void>(space_.look()); })),  // which gives the ballast up in time
      env_(std::make_unique<LogEnv>(compactions_.get())),
      cache_(leveldb::NewLRUCache(options_.block_cache)),
      staging_(std::make_unique<leveldb::WriteBatch>()) {}

LevelDbStore::~LevelDbStore() {
  HEADRACE_CHECK(snapshots_ == 0);
  compactions_->go_on();
  if (reclaimer_ && alive() && !files_->has_all_files()) static_cast<void>(save_files());
  // A store that has refused to open stays as it is. After a failure, the log still has the rows.
  if (options_.empty_log_at_close && writes_ > 0 && alive()) {
    const auto space = space_.look();
    if (space && space->free >= 2 * options_.write_buffer && reclaimer_->flush().ok())
      await_single_log(database_);
  }
  reclaimer_.reset();
  db_.reset();
  files_->on_closed();
}

Result<std::unique_ptr<LevelDbStore>> LevelDbStore::open(const std::filesystem::path& directory,
                                                         LevelDbOptions options) {
  if (directory.empty()) {
    return fail(Code::kInvalid, "the path of the data directory is empty; name a directory");
  }
  std::error_code unknown;
  auto path = std::filesystem::absolute(directory, unknown).lexically_normal();
  if (!path.has_filename() && path.has_relative_path()) path = path.parent_path();  // "data/"
  if (auto made = make_directory(path); !made) return fail(made.error());
  auto hold = DirectoryHold::take(path);
  if (!hold) return fail(hold.error());

  std::unique_ptr<LevelDbStore> store(
      new LevelDbStore(std::move(path), std::move(options), std::move(*hold)));
  if (auto opened = store->open_database(); !opened) return fail(opened.error());
  if (auto checked = store->check_format(); !checked) return fail(checked.error());
  return store;
}

Result<void> LevelDbStore::open_database() {
  if (auto made = make_directory(database_); !made) return made;
  if (auto checked = check_files(database_, *env_, options_.note); !checked) {
    if (const auto foreign = foreign_file(directory_)) return fail(*foreign);
    return cannot_open(directory_, "it is damaged: " + checked.error().message, checked.error().reason);
  }

  leveldb::Options options;
  options.env = env_.get();
  options.create_if_missing = !env_->FileExists((database_ / "CURRENT").string());
  options.paranoid_checks = true;  // rather no store than one with a hole in it that nobody sees
  options.write_buffer_size = options_.write_buffer;
  options.block_cache = cache_.get();
  options.max_open_files = options_.open_files;
  options.compression = leveldb::kNoCompression;  // table_file.h reads no other
  leveldb::DB* db = nullptr;
  auto status = leveldb::DB::Open(options, database_.string(), &db);
  if (const auto space = options_.space(directory_);
      status.IsIOError() && space && space->free < kLargestCompaction * options_.write_buffer) {
    remove_leftovers(database_);
    space_.give_up_ballast();
    status = leveldb::DB::Open(options, database_.string(), &db);
  }
  db_.reset(db);
  if (status.ok()) {
    files_->on_opened();
    reclaimer_ = std::make_unique<Reclaimer>(*db_, database_, options_, space_, *compactions_);
    return {};
  }
  if (const auto foreign = foreign_file(directory_)) return fail(*foreign);
  if (status.IsIOError()) return cannot_open(directory_, status.ToString(), reason_of(status));
  return cannot_open(directory_, "it is damaged: " + status.ToString() + kAfterDamage, Reason::kDamaged);
}

Result<void> LevelDbStore::check_format() {
  // An older format stays: a backup must keep it, and a replica's row changes only through the log.
  auto format = meta::kFormatVersion;
  {
    const auto now = snapshot();
    if (!now) return fail(now.error());
    const auto version = meta::format_version(**now);
    if (!version) return cannot_open(directory_, version.error().message, version.error().reason);
    if (version->value_or(0) > meta::kFormatVersion) {
      return cannot_open(directory_, "its format " + std::to_string(**version) + " is newer than " +
                                         std::to_string(meta::kFormatVersion) +
                                         ", the newest this program knows; use a newer Headrace");
    }
    format = version->value_or(format);
    if (!*version) {
      const auto first = (*now)->cursor();
      first->seek({});
      if (first->valid() || !first->status()) {
        return cannot_open(directory_,
                           "its db directory holds data of another program; name another directory",
                           Reason::kDamaged);
      }
    }
  }
  WriteBatch batch;
  meta::set_format_version(batch, format);
  return write(batch, true);
}

Result<void> LevelDbStore::write(const WriteBatch& batch, bool sync) {
  if (auto ok = alive(); !ok) return ok;
  const bool erases = stage(batch, *staging_);
  // Before the buffer is full, in which small rows take several times their size.
  written_ += staging_->ApproximateSize();
  if (written_ > options_.write_buffer / 4) compactions_->go_on();
  const auto began = std::chrono::steady_clock::now();
  auto status = reclaimer_->write(*staging_, batch.count(), sync);
  if (status.ok()) status = env_->status();
  if (staging_->ApproximateSize() > kStagingKept) {
    staging_ = std::make_unique<leveldb::WriteBatch>();
  }
  if (auto saved = files_->has_logs() ? Result<void>{} : save_files(); !saved) return saved;
  if (!status.ok()) return die(status);
  ++writes_;
  if (sync) ++syncs_;
  if (sync && options_.on_sync)
    options_.on_sync(std::chrono::ceil<std::chrono::microseconds>(std::chrono::steady_clock::now() - began));
  // An unknown amount of free space is no reason to stop: the write itself was fine.
  const auto space = space_.look();
  if (!space || space->free > kLargestCompaction * options_.write_buffer) compactions_->go_on();
  if (std::exchange(had_room_, room()) != room() || erases) reclaimer_->look_soon();
  return {};
}

// Succeeds if all that has been written is in the directory again, and the store can go on.
Result<void> LevelDbStore::save_files() {
  constexpr std::chrono::milliseconds kRestOfDeletion{200};  // The whole directory may be going.
  const auto stop = [this](const std::string& why) {
    const std::lock_guard lock(mutex_);
    dead_ = Error{Code::kStore, "the store in " + directory_.string() + why};
    return fail(*dead_);
  };
  if (files_->is_in_place()) std::this_thread::sleep_for(kRestOfDeletion);
  if (!files_->is_in_place()) return stop(" was deleted, moved or replaced while it was open");
  static_cast<void>(space_.look());  // Gives the ballast up if the copies need its space.
  auto losses = files_->restore();
  if (!losses.logs.empty()) {
    compactions_->go_on();
    if (const auto status = reclaimer_->flush(); !status.ok()) return die(status);
    files_->forget_logs(losses.logs);
  }
  if (!losses.lost.empty()) {
    return stop(" has lost " + name_files(losses.lost, directory_) +
                ", which another program deleted while the store was open");
  }
  auto& saved = losses.logs;
  saved.insert(saved.end(), losses.restored.begin(), losses.restored.end());
  saved.insert(saved.end(), losses.reopen.begin(), losses.reopen.end());
  if (options_.note && !saved.empty()) {
    options_.note(LogCode::warning("store.files_restored"),
                  "another program has deleted or replaced " + name_files(saved, directory_) +
                      " in " + directory_.string() +
                      "; the store still had the data and saves it again, but a stopped store "
                      "would lose the data, so exclude this directory from cleanups and log rotation");
  }
  if (losses.reopen.empty()) return {};
  return stop(" must be reopened to restore " + name_files(losses.reopen, directory_));
}

bool LevelDbStore::look_at_disk() {
  if (!alive() || (!files_->has_all_files() && !save_files())) return false;
  static_cast<void>(space_.look());
  return true;
}

void LevelDbStore::protect(std::string_view file) { files_->protect(directory_ / file); }

Result<std::unique_ptr<Snapshot>> LevelDbStore::snapshot() {
  if (auto ok = alive(); !ok) return fail(ok.error());
  return std::make_unique<LevelDbSnapshot>(*db_, snapshots_, [this] { return is_behind(); });
}

// LevelDB stops all writes when both write buffers are full, or when level 0 has 12 tables.
bool LevelDbStore::is_behind() const {
  constexpr std::size_t kManyTables = 11;
  const auto figure = [this](const char* property) {
    std::string text;
    return db_->GetProperty(property, &text) ? std::stoull(text) : 0;
  };
  return reclaimer_->is_compacting() || figure("leveldb.num-files-at-level0") >= kManyTables ||
         figure("leveldb.approximate-memory-usage") > cache_->TotalCharge() + options_.write_buffer * 13 / 8;
}

Result<StoreStats> LevelDbStore::stats() {
  if (auto ok = alive(); !ok) return fail(ok.error());
  const auto space = space_.look();
  if (!space) return fail(space.error());
  StoreStats stats;
  stats.free_bytes = space->free;
  stats.room = space_.room();
  std::vector<std::string> files;
  env_->GetChildren(database_.string(), &files);
  for (const auto& file : files) {
    std::uint64_t size = 0;
    if (env_->GetFileSize((database_ / file).string(), &size).ok()) stats.bytes += size;
  }
  return stats;
}

void LevelDbStore::metrics(MetricList& out) const {
  out.counter("headrace_store_writes_total", writes_,
              "Write batches that the store has committed.");
  out.counter("headrace_store_syncs_total", syncs_, "Write batches that were also synced to disk.");
  out.counter("headrace_store_written_bytes_total", written_,
              "Bytes in the store's write batches.");
  space_.metrics(out);
}

Result<void> LevelDbStore::alive() const {
  const std::lock_guard lock(mutex_);
  if (dead_) return fail(*dead_);
  return {};
}

tl::unexpected<Error> LevelDbStore::die(const leveldb::Status& status) {
  const std::lock_guard lock(mutex_);
  dead_ = Error{Code::kStore, "the store in " + directory_.string() +
                                  " could not be written: " + status.ToString() +
                                  "; nothing more is written until it is opened again",
                reason_of(status)};
  if (status.IsCorruption()) dead_->message += kAfterDamage;
  return fail(*dead_);
}

}  // namespace headrace
