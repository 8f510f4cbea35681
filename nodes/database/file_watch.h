// FileWatch: notices that a restore has replaced an SQLite file or its write-ahead log.
//
// An open connection goes on reading the old files, and so would never see another row. The watch
// only calls stat(): opening and closing the file would release SQLite's locks in this process. It
// outlives the connections. One thread.
#pragma once

#include <sys/types.h>

#include <string>

#include "headrace/error.h"

namespace headrace::database {

class FileWatch final {
 public:
  // A connection has opened `path`, and has read from it. Empty: the database has no file.
  void opened(const std::string& path);
  bool replaced();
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
  File main_, log_;  // as last seen in place
};

}  // namespace headrace::database
