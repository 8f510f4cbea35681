// MemoryFile: a file in memory with given content, for a program that this process starts: it reads
// when it likes, as often as it likes, or never.
//
// Goes with its owner, and with the process however that ends. Plain state.
#pragma once

#include <string>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace::daemon {

class MemoryFile final {
 public:
  static Result<MemoryFile> with(BytesView content);  // kFull: no memory or descriptor for it
  ~MemoryFile();
  MemoryFile(MemoryFile&& other) noexcept;
  MemoryFile& operator=(MemoryFile&&) = delete;

  int fd() const { return fd_; }  // at its beginning; not inherited
  // Where processes of the same user open it, whatever descriptors they inherited.
  std::string path() const;

 private:
  explicit MemoryFile(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace headrace::daemon
