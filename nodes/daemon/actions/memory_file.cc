#include "nodes/daemon/actions/memory_file.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace headrace::daemon {

Result<MemoryFile> MemoryFile::with(BytesView content) {
  MemoryFile file(::memfd_create("headrace-event", MFD_CLOEXEC));
  bool good = file.fd_ >= 0;
  while (good && !content.empty()) {
    const auto written = ::write(file.fd_, content.data(), content.size());
    good = written >= 0 || errno == EINTR;
    if (written > 0) content.remove_prefix(static_cast<std::size_t>(written));
  }
  if (!good) {
    return fail(Code::kFull,
                std::string("cannot create an in-memory file for the command's input: ") +
                    std::strerror(errno));
  }
  ::lseek(file.fd_, 0, SEEK_SET);
  return file;
}

MemoryFile::~MemoryFile() {
  if (fd_ >= 0) ::close(fd_);
}

MemoryFile::MemoryFile(MemoryFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

std::string MemoryFile::path() const {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd_);
}

}  // namespace headrace::daemon
