#include "nodes/storage/place.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <fstream>

namespace headrace::runtime {

// Omits the device number, which may change with each boot. Includes the creation time, because a
// directory that is removed and restored often gets its inode back.
Bytes place_of_store(const std::filesystem::path& directory) {
  struct statx about {};
  if (::statx(AT_FDCWD, (directory / "db").c_str(), 0, STATX_INO | STATX_BTIME, &about) != 0)
    return {};
  if ((about.stx_mask & STATX_BTIME) == 0) about.stx_btime = {};
  std::string machine;
  std::ifstream("/etc/machine-id") >> machine;
  return machine + ' ' + std::to_string(about.stx_ino) + ' ' +
         std::to_string(about.stx_btime.tv_sec) + '.' + std::to_string(about.stx_btime.tv_nsec);
}

}  // namespace headrace::runtime
