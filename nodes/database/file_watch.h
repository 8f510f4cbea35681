// FileWatch: detects a restore that replaces or overwrites an SQLite file or its write-ahead log.
//
// An open connection keeps reading the old files or its cache, and would never see another row. The
// watch uses stat(), because opening and closing the file would release SQLite's locks in this
// process. It outlives the connections. One thread.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::database {

class FileWatch final {
 public:
  enum class Change : std::uint8_t {
    kNone,
    kWritten,      // The main file was written, for example by a commit or a checkpoint.
    kOverwritten,  // The main file was written, although the log had nothing to copy into it.
    kReplaced,     // One of the files was replaced or removed.
  };

  // A connection has opened and read `path`. `link` is empty, or another path to that file.
  void opened(const std::string& path, const std::string& link, MonoTime now);
  Change look(MonoTime now);

  // Whether the log has been unchanged for a second, and may have pages that the main file lacks.
  bool wants_checkpoint(MonoTime now) const;
  void checkpointed(bool whole, MonoTime now);

  // A warning, once, if the main file was written later than a log that still has pages. That was
  // either a checkpoint or a restore, which a further checkpoint would damage.
  std::optional<std::string> take_doubt(MonoTime now);
  // Calls `close`. The last connection to close copies its log into the main file. That is
  // prevented if the file may have been restored.
  void close_safely(const std::function<void()>& close, MonoTime now);
  // Call this before connecting. kStore while the old file's log is unchanged beside the new file,
  // because SQLite would apply that log to the new file and so damage it.
  Result<void> check_log() const;

 private:
  struct File {
    dev_t device = 0;
    ino_t inode = 0;  // 0 if there is no such file.
    off_t size = 0;
    std::int64_t modified_ns = 0;

    bool is(const File& other) const { return device == other.device && inode == other.inode; }
    bool operator==(const File&) const = default;
  };
  bool is_still(MonoTime now) const { return now - still_since_ >= Millis{1'000}; }
  static File look_at(const std::string& path);

  std::string path_, link_;
  File main_, log_, index_;                     // As last seen before any replacement.
  bool settled_ = false;                        // The main file contains all pages of the log.
  bool in_doubt_ = false, told_doubt_ = false;  // See take_doubt().
  MonoTime still_since_{};
};

}  // namespace headrace::database
