// Any bytes as the file of a password. An accepted secret is one line that is not empty.
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <string>

#include "core/base/check.h"
#include "nodes/database/secret_file.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const int kFile = ::memfd_create("secret", 0);
  HEADRACE_CHECK(::ftruncate(kFile, 0) == 0);
  HEADRACE_CHECK(::pwrite(kFile, data, size, 0) == static_cast<ssize_t>(size));
  const auto secret =
      headrace::database::read_secret_file("/proc/self/fd/" + std::to_string(kFile));
  HEADRACE_CHECK(!secret || (!secret->empty() && secret->find('\n') == std::string::npos));
  return 0;
}
