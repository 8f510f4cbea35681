// MemoryFile: an in-memory file with given content, as input for a child process. The child may
// read the file at any time, repeatedly, or never. The file disappears with this object, or when
// the process ends in any way.
//
// Goes with its owner, and with the process however that ends. Plain state.
#pragma once

#include <string>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace::daemon {

class MemoryFile final {
 public:
  static Result<MemoryFile> with(BytesView content);  // kFull: no memory or descriptor is left.
  ~MemoryFile();
  MemoryFile(MemoryFile&& other) noexcept;
  MemoryFile& operator=(MemoryFile&&) = delete;

  int fd() const { return fd_; }  // Positioned at the start. Closed on exec.
  // A path that processes of the same user can open, whatever descriptors they inherited.
  std::string path() const;

 private:
  explicit MemoryFile(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace headrace::daemon
