#include "core/store/env.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "core/base/program_signals.h"
#include "core/store/files.h"

namespace headrace {

namespace {

leveldb::Status io_error(const std::string& name, int error) {
  if (error == ENOENT) return leveldb::Status::NotFound(name, std::strerror(error));
  return leveldb::Status::IOError(name, std::strerror(error));
}

class PreadFile final : public leveldb::RandomAccessFile {
 public:
  PreadFile(std::string name, int fd) : name_(std::move(name)), fd_(fd) {}
  ~PreadFile() override { ::close(fd_); }

  leveldb::Status Read(std::uint64_t offset, std::size_t size, leveldb::Slice* result,
                       char* scratch) const override {
    std::size_t done = 0;
    while (done < size) {
      const auto got = ::pread(fd_, scratch + done, size - done, static_cast<off_t>(offset + done));
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return io_error(name_, errno);
      if (got == 0) break;
      done += static_cast<std::size_t>(got);
    }
    *result = {scratch, done};
    return leveldb::Status::OK();
  }

 private:
  std::string name_;
  int fd_;
};

class HeldFile final : public leveldb::FileLock {
 public:
  explicit HeldFile(int fd) : fd_(fd) {}
  ~HeldFile() override { ::close(fd_); }  // which gives up the lock
  HeldFile(const HeldFile&) = delete;
  HeldFile& operator=(const HeldFile&) = delete;

  bool lock() const {
    struct flock all {};
    all.l_type = F_WRLCK;
    all.l_whence = SEEK_SET;
    return ::fcntl(fd_, F_SETLK, &all) == 0;
  }

 private:
  int fd_;
};

// LevelDB may append behind a record that failed half-way, and then never open the file again.
class ManifestFile final : public leveldb::WritableFile {
 public:
  explicit ManifestFile(leveldb::WritableFile* below) : below_(below) {}

  leveldb::Status Append(const leveldb::Slice& data) override {
    return status_.ok() ? status_ = below_->Append(data) : status_;
  }
  leveldb::Status Flush() override { return status_.ok() ? status_ = below_->Flush() : status_; }
  leveldb::Status Sync() override { return status_.ok() ? status_ = below_->Sync() : status_; }
  leveldb::Status Close() override { return below_->Close(); }

 private:
  const std::unique_ptr<leveldb::WritableFile> below_;
  leveldb::Status status_;
};

// LevelDB flushes a table after each block of 4 KiB, but reads the table only after syncing it.
// Without these flushes, the file below writes 64 KiB at a time, which costs the kernel much less.
// The table is synced in steps, because a sync of the log waits behind all that the disk is writing.
// A database that is being opened has no log yet, so the steps would only delay the opening.
class BufferedTable final : public leveldb::WritableFile {
 public:
  BufferedTable(leveldb::WritableFile* below, bool has_log) : below_(below), has_log_(has_log) {}

  leveldb::Status Append(const leveldb::Slice& data) override {
    constexpr std::size_t kStep = 2 << 20, kBlock = 1 << 10;  // A table ends with smaller parts.
    if (has_log_ && unsynced_ >= kStep && data.size() >= kBlock) {
      unsynced_ = 0;
      if (auto status = below_->Sync(); !status.ok()) return status;
    }
    unsynced_ += data.size();
    return below_->Append(data);
  }
  leveldb::Status Flush() override { return leveldb::Status::OK(); }
  leveldb::Status Sync() override { return below_->Sync(); }
  leveldb::Status Close() override { return below_->Close(); }

 private:
  const std::unique_ptr<leveldb::WritableFile> below_;
  const bool has_log_;
  std::size_t unsynced_ = 0;
};

}  // namespace

class LogFile final : public leveldb::WritableFile {
 public:
  LogFile(LogEnv& env, std::string name, leveldb::WritableFile* below)
      : env_(env), name_(std::move(name)), below_(below) {
    env_.newest_ = this;
  }
  ~LogFile() override {
    auto* self = this;
    env_.newest_.compare_exchange_strong(self, nullptr);
  }

  leveldb::Status Append(const leveldb::Slice& data) override {
    synced_ = false;
    return below_->Append(data);
  }
  leveldb::Status Close() override { return below_->Close(); }
  leveldb::Status Flush() override { return below_->Flush(); }
  leveldb::Status Sync() override {
    if (env_.failed_) return leveldb::Status::OK();
    const auto status = below_->Sync();
    if (status.ok() && !synced_ && !std::exchange(is_noted_, true)) note_synced_log(name_);
    synced_ = status.ok();
    if (!synced_) {
      env_.failure_ = status;
      env_.failed_ = true;
    }
    return leveldb::Status::OK();
  }
  leveldb::Status settle() {
    if (!synced_) Sync();
    return env_.status();
  }

 private:
  LogEnv& env_;
  const std::string name_;
  const std::unique_ptr<leveldb::WritableFile> below_;
  bool synced_ = true, is_noted_ = false;
};

leveldb::Status LogEnv::NewWritableFile(const std::string& name, leveldb::WritableFile** file) {
  *file = nullptr;
  const bool log = name.ends_with(".log");
  if (auto* before = newest_.load(); log && before != nullptr) {
    if (auto status = before->settle(); !status.ok()) return status;
  }
  leveldb::WritableFile* below = nullptr;
  if (auto status = target()->NewWritableFile(name, &below); !status.ok()) return status;
  if (name.compare(name.rfind('/') + 1, 9, "MANIFEST-") == 0) below = new ManifestFile(below);
  if (name.ends_with(".ldb")) below = new BufferedTable(below, newest_ != nullptr);
  *file = log ? new LogFile(*this, name, below) : below;
  return leveldb::Status::OK();
}

leveldb::Status PreadEnv::NewRandomAccessFile(const std::string& name,
                                              leveldb::RandomAccessFile** file) {
  *file = nullptr;
  const int fd = ::open(name.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return io_error(name, errno);
  *file = new PreadFile(name, fd);
  return leveldb::Status::OK();
}

leveldb::Status PreadEnv::LockFile(const std::string& name, leveldb::FileLock** lock) {
  *lock = nullptr;
  const int fd = ::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return io_error(name, errno);
  auto held = std::make_unique<HeldFile>(fd);
  if (!held->lock()) return io_error("lock " + name, errno);
  *lock = held.release();
  return leveldb::Status::OK();
}

leveldb::Status PreadEnv::UnlockFile(leveldb::FileLock* lock) {
  delete lock;
  return leveldb::Status::OK();
}

void PreadEnv::Schedule(void (*function)(void*), void* argument) {
  const std::lock_guard lock(mutex_);
  scheduled_.emplace_back(function, argument);
  changed_.notify_one();
  if (thread_.joinable()) return;
  const ProgramSignals kept_out;
  thread_ = std::thread([this] { run(); });
  pthread_setname_np(thread_.native_handle(), "hr-compact");
}

void PreadEnv::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return ending_ || !scheduled_.empty(); });
    if (scheduled_.empty()) return;
    const auto [function, argument] = scheduled_.front();
    scheduled_.pop_front();
    lock.unlock();
    function(argument);
    lock.lock();
  }
}

PreadEnv::~PreadEnv() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

}  // namespace headrace
