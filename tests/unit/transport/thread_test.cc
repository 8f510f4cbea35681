#include "transport/system/thread.h"

#include <fcntl.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>

namespace headrace::transport {

TEST_CASE("A closed standard stream is replaced before a thread starts") {
  const int input = ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  ::close(STDIN_FILENO);
  std::filesystem::path seen;
  std::error_code error;
  start_thread("hr-test", [&] { seen = std::filesystem::read_symlink("/proc/self/fd/0", error); })
      .value()
      .join();
  ::dup2(input, STDIN_FILENO);
  ::close(input);
  CHECK(seen == "/dev/null");
}

}  // namespace headrace::transport
