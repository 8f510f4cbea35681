#include "core/store/reclaimer.h"

#include <leveldb/write_batch.h>
#include <pthread.h>

#include <algorithm>
#include <fstream>

#include "core/base/program_signals.h"
#include "core/store/file_formats/table_file.h"
#include "core/store/leveldb_status.h"

namespace headrace {
namespace {

constexpr std::uint64_t kSamplesToDecide = 32, kSamplesToCompact = 8192;
// The most erased and live samples in one step. A sample represents a quarter of a write buffer.
constexpr std::size_t kGoneInStep = 32, kLiveInStep = 4;
constexpr std::size_t kRowInBuffer = 48;   // The overhead in addition to key and value.
constexpr int kTablesThatStopWrites = 12;  // in level 0
// The file's time is that of the last failed step, which forced the node to reopen the store.
constexpr const char* kFailedFile = "RECLAIM-FAILED";

}  // namespace

Reclaimer::Reclaimer(leveldb::DB& db, const std::filesystem::path& database,
                     const LevelDbOptions& options, SpaceGuard& space, CompactionEnv& compactions)
    : db_(db), database_(database), options_(options), space_(space), compactions_(compactions) {
  const ProgramSignals kept_out;
  try {
    thread_ = std::thread([this] { run(); });
    pthread_setname_np(thread_.native_handle(), "hr-reclaim");
  } catch (const std::system_error& error) {
    status_ = leveldb::Status::IOError("no thread can be started", error.what());
  }
}

Reclaimer::~Reclaimer() {
  ending_ = true;
  {
    const std::lock_guard lock(mutex_);
    if (step_from_) compactions_.break_off();
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

leveldb::Status Reclaimer::write(leveldb::WriteBatch& batch, std::size_t rows, bool sync) {
  std::unique_lock lock(mutex_);
  // Only half, because a buffer wastes up to a quarter of its memory.
  changed_.wait(
      lock, [this] { return !step_from_ || written_ - *step_from_ < options_.write_buffer / 2; });
  written_ += batch.ApproximateSize() + rows * kRowInBuffer;
  leveldb::WriteOptions how;
  how.sync = sync;
  if (status_.ok()) status_ = db_.Write(how, &batch);
  if (due_ && is_urgent()) changed_.notify_all();
  return status_;
}

leveldb::Status Reclaimer::flush() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !step_from_; });
  // Each call begins a new buffer, but first waits until the buffer before the last is in a table.
  for (int i = 0; i < 2 && status_.ok(); ++i) status_ = db_.Write({}, nullptr);
  return status_;
}

// Whether writes may fill the disk before the pause ends. Call with the mutex held.
bool Reclaimer::is_urgent() const {
  const auto much = std::max<std::uint64_t>(space_.spare_bytes() / 4, options_.write_buffer / 2);
  return space_.room() && written_ - pause_from_ > much;
}

void Reclaimer::look_soon() {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(due_, true)) changed_.notify_all();
}

void Reclaimer::run() {
  using Steady = std::chrono::steady_clock;
  const Steady::duration shortest = options_.reclaim_pause;
  auto pause = shortest;
  std::unique_lock lock(mutex_);
  while (status_.ok()) {
    changed_.wait(lock, [this] { return due_ || ending_; });
    pause_from_ = written_;
    changed_.wait_for(lock, pause, [this] { return ending_ || is_urgent(); });
    if (ending_) return;
    const bool busy = written_ - pause_from_ > options_.write_buffer / 4;
    due_ = busy;
    lock.unlock();
    const auto begun = Steady::now();
    const auto samples = look(busy);
    pause = std::clamp(20 * (Steady::now() - begun), shortest, 10 * shortest);
    compact(samples);
    lock.lock();
    due_ = due_ || !samples.empty();
  }
}

// Returns no samples if the tables have less than `least_bytes`.
std::vector<Reclaimer::Sample> Reclaimer::sample(std::uint64_t most, std::uint64_t least_bytes) {
  const auto tables = list_files(database_).tables;
  std::uint64_t all = 0;
  for (const auto& [number, table] : tables) all += table.size;
  if (all < least_bytes) return {};
  const auto stride = std::max<std::uint64_t>(all / most, options_.write_buffer / 4);
  std::vector<Sample> samples;
  auto at = random_.below(stride);
  for (const auto& [number, table] : tables) {
    for (; at < table.size && !ending_; at += stride) {
      const auto key = key_near(table, at);
      if (!key) continue;
      const bool again = !samples.empty() && samples.back().key == *key;
      samples.push_back({*key, table.path, stride, again ? samples.back().gone : is_gone(*key)});
    }
    at -= table.size;
  }
  return samples;
}

// Returns samples sorted by key, or none if a compaction is not worthwhile.
std::vector<Reclaimer::Sample> Reclaimer::look(bool busy) {
  // During heavy writing, LevelDB's upper levels hold that much that they will drop anyway.
  const std::uint64_t usual = (busy ? 32 : 2) * options_.write_buffer;
  // So many erased bytes must go in any case, before they make the store refuse work.
  const auto pressing = std::max<std::uint64_t>(space_.room() ? space_.spare_bytes() / 4 : 0,
                                                options_.write_buffer / 2);
  const bool is_tight = pressing < 8 * options_.write_buffer;
  const auto least = std::min(usual, pressing);
  auto samples = sample(is_tight ? kSamplesToCompact : kSamplesToDecide, least);
  std::uint64_t gone = 0, live = 0;
  for (const auto& one : samples) (one.gone ? gone : live) += one.bytes;
  if (gone < pressing && (gone < usual || gone < (busy ? 2 * live : live / 2))) return {};
  if (!is_tight) samples = sample(kSamplesToCompact, least);
  std::ranges::sort(samples, {}, &Sample::key);
  return samples;
}

bool Reclaimer::is_gone(const Bytes& key) const {
  leveldb::ReadOptions how;
  how.verify_checksums = true;
  how.fill_cache = false;
  Bytes value;
  return is_missing_key(db_.Get(how, key, &value));
}

bool Reclaimer::may_compact() {
  std::error_code never;
  const auto failed = std::filesystem::last_write_time(database_ / kFailedFile, never);
  const auto now = std::filesystem::file_time_type::clock::now();
  if (!never && std::chrono::abs(now - failed) < 60 * options_.reclaim_pause) return false;
  const auto space = space_.look();
  return !ending_ && space && space->free >= options_.write_buffer;
}

void Reclaimer::compact(const std::vector<Sample>& samples) {
  std::error_code ignored;
  for (auto at = samples.begin(); at != samples.end() && may_compact();) {
    std::vector<Bytes> keys;
    for (std::size_t live = 0;
         at != samples.end() && keys.size() < kGoneInStep && live < kLiveInStep; ++at) {
      if (at->gone && std::filesystem::exists(at->table, ignored)) keys.push_back(at->key);
      if (!at->gone && !keys.empty()) ++live;
    }
    is_compacting_ = true;
    if (!keys.empty()) step(keys);
    is_compacting_ = false;
  }
}

void Reclaimer::step(const std::vector<Bytes>& keys) {
  // A postponed compaction must find the erases in a table, or it would copy the erased rows.
  std::string tables;
  db_.GetProperty("leveldb.num-files-at-level0", &tables);
  if (std::stoi(tables) >= kTablesThatStopWrites) compactions_.go_on();
  std::unique_lock lock(mutex_);
  if (ending_ || !status_.ok()) return;
  // Erase the keys again, since a table of the lowest level is compacted only with data from above.
  leveldb::WriteBatch again, nothing;
  for (const auto& key : keys) {
    if (is_gone(key)) again.Delete(key);
  }
  status_ = db_.Write({}, &again);
  if (status_.ok()) status_ = db_.Write({}, nullptr);  // begins a new buffer
  compactions_.go_on();
  if (status_.ok()) {
    step_from_ = written_;
    lock.unlock();
    const leveldb::Slice first(keys.front()), last(keys.back());
    db_.CompactRange(&first, &last);
    lock.lock();
    step_from_.reset();
    changed_.notify_all();
  }
  if (ending_) return;
  if (status_.ok()) status_ = db_.Write({}, &nothing);  // Fetches the compaction's outcome.
  if (!status_.ok()) std::ofstream(database_ / kFailedFile).close();
}

}  // namespace headrace
