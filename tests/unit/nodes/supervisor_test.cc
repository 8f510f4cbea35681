#include "nodes/runtime/supervisor.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <catch2/catch.hpp>
#include <csignal>

namespace headrace::runtime {

TEST_CASE("A handler that crashes while it writes the stacks does not end the process") {
  static std::array<int, 2> ends{};
  REQUIRE(::pipe2(ends.data(), O_NONBLOCK | O_CLOEXEC) == 0);
  const auto before = std::signal(SIGRTMAX, [](int) {
    if (::write(ends[1], "s", 1) == 1) ::kill(::getpid(), SIGSEGV);
  });
  raise_in_copy(SIGRTMAX);
  static_cast<void>(std::signal(SIGRTMAX, before));
  char written = 0;
  CHECK(::read(ends[0], &written, 1) == 1);
  for (const int end : ends) ::close(end);
}

}  // namespace headrace::runtime
