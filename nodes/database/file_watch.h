// FileWatch: notices that a restore has replaced or overwritten an SQLite file or its write-ahead log.
//
// An open connection goes on reading the old files or its cache, and so would never see another row.
// The watch uses stat(), because opening and closing the file would release SQLite's locks in this
// process. It outlives the connections. One thread.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::database {

class FileWatch final {
 public:
  enum class Change : std::uint8_t {
    kNone,
    kWritten,      // the main file, as by a commit or a checkpoint
    kOverwritten,  // the main file, although the log had nothing to copy into it
    kReplaced,     // either file, by another or by none
  };

  // A connection has opened `path`, and has read from it.
  void opened(const std::string& path, MonoTime now);
  Change look(MonoTime now);

  // The log has been still for a while, and may have pages that the main file lacks.
  bool wants_checkpoint(MonoTime now) const;
  // The main file was written later than a log that still has pages. That was either a checkpoint or
  // a restore, which a further checkpoint would damage.
  bool is_in_doubt() const { return in_doubt_; }
  // kStore, the first time that a doubt has lasted.
  Result<void> tell_doubt();
  void checkpointed(bool whole, MonoTime now);

  // Calls `close`. The last connection to close copies its log into the main file. That is prevented
  // if the file may have been restored.
  void close_safely(const std::function<void()>& close, MonoTime now);
  // Before a new connection. kStore while the log of the old file lies untouched beside the new
  // file, because SQLite would apply that log to the new file and so damage it.
  Result<void> check_log() const;

 private:
  struct File {
    dev_t device = 0;
    ino_t inode = 0;  // 0: there is no such file
    off_t size = 0;
    std::int64_t modified_ns = 0;

    bool is(const File& other) const { return device == other.device && inode == other.inode; }
    bool operator==(const File&) const = default;
  };
  static File look_at(const std::string& path);

  std::string path_;
  File main_, log_;       // as last seen in place
  bool settled_ = false;  // the main file has all that the log has
  bool in_doubt_ = false, told_doubt_ = false;
  MonoTime still_since_{};
};

}  // namespace headrace::database
