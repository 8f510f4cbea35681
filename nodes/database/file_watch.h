// FileWatch: notices that a restore has replaced or overwritten an SQLite file or its write-ahead log.
//
// An open connection goes on reading the old files or its cache, and so would never see another row.
// The watch uses stat(), because opening and closing the file would release SQLite's locks in this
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
    kWritten,      // the main file, as by a commit or a checkpoint
    kOverwritten,  // the main file, although the log had nothing to copy into it
    kReplaced,     // either file, by another or by none
  };

  // A connection has opened `path`, and has read from it. `link` is empty, or another path to that file.
  void opened(const std::string& path, const std::string& link, MonoTime now);
  Change look(MonoTime now);

  // The log has been still for a while, and may have pages that the main file lacks.
  bool wants_checkpoint(MonoTime now) const;
  void checkpointed(bool whole, MonoTime now);

  // A warning, once, if the main file was written later than a log that still has pages. That was
  // either a checkpoint or a restore, which a further checkpoint would damage.
  std::optional<std::string> take_doubt(MonoTime now);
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
  bool is_still(MonoTime now) const { return now - still_since_ >= Millis{1'000}; }
  static File look_at(const std::string& path);

  std::string path_, link_;
  File main_, log_;       // as last seen in place
  bool settled_ = false;  // the main file has all that the log has
  bool in_doubt_ = false, told_doubt_ = false;
  MonoTime still_since_{};
};

}  // namespace headrace::database
