// PreadEnv: what LevelDB wants of the system, as its own Env gives it, but for two things.
//
// - Tables are read with pread.
// LevelDB maps up to a thousand tables into memory, and mapped pages count as resident: 700 MB
// instead of 30 for the same store. Here a table costs a file descriptor, and the table cache
// limits those.
// - Compactions have a thread of the PreadEnv's own, closed to signals, and it keeps no list of
// locked files. LevelDB's thread and list are the process's: a child made by fork would wait for ever
// for a thread that it does not have, and never open what its parent had open.
//
// Any thread; a PreadEnv outlives the databases on it. Tests put a faulty Env over it:
// LevelDbOptions::env.
//
// LogEnv: a database's logs reach the disk in the order in which they were written. LevelDB 1.23
// closes a full log without a sync, though it syncs what it writes to the next one. A power loss
// could then take rows that later, synced rows refer to. Here a log is begun when all of the one
// before is synced. Of one database, which calls it as LevelDB does: logs from one thread at a time.
#pragma once

#include <leveldb/env.h>

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace headrace {

class LogFile;

class PreadEnv final : public leveldb::EnvWrapper {
 public:
  PreadEnv() : EnvWrapper(leveldb::Env::Default()) {}
  ~PreadEnv() override;

  leveldb::Status NewRandomAccessFile(const std::string& name,
                                      leveldb::RandomAccessFile** file) override;
  // By fcntl, which other programs of LevelDB's heed. For this process DirectoryHold stands.
  leveldb::Status LockFile(const std::string& name, leveldb::FileLock** lock) override;
  leveldb::Status UnlockFile(leveldb::FileLock* lock) override;
  // One at a time, in order.
  void Schedule(void (*function)(void*), void* argument) override;

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::pair<void (*)(void*), void*>> scheduled_;  // guarded by mutex_, as are the next
  std::thread thread_;  // from the first Schedule() on
  bool ending_ = false;
};

class LogEnv final : public leveldb::EnvWrapper {
 public:
  explicit LogEnv(leveldb::Env* below) : EnvWrapper(below) {}

  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override;
  // The first sync of a log that failed. Ask after each write: LevelDB is not told (reclaimer.h).
  leveldb::Status status() const { return failed_ ? failure_ : leveldb::Status::OK(); }

 private:
  friend class LogFile;
  leveldb::Status failure_;  // set once, before failed_
  std::atomic<bool> failed_{false};
  std::atomic<LogFile*> newest_{nullptr};  // while it is open
};

}  // namespace headrace
