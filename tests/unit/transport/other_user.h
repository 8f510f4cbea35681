// Acting as another user of this machine, which only root can do.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <functional>

#include "tests/unit/skip.h"

namespace headrace::transport::test {

inline constexpr uid_t kOtherUser = 54'321;

// Runs `body` in a child process of kOtherUser.
class OtherUser final {
 public:
  explicit OtherUser(const std::function<bool()>& body) : child_(::fork()) {
    if (child_ == 0) ::_exit(::setuid(kOtherUser) == 0 && body() ? 0 : 1);
    REQUIRE(child_ > 0);
  }

  static bool is_possible() {
    const bool possible = ::geteuid() == 0 && OtherUser([] { return true; }).succeeds();
    if (!possible) headrace::test::skip("only root can act as another user");
    return possible;
  }
  bool succeeds() const {
    int status = -1;
    return ::waitpid(child_, &status, 0) == child_ && status == 0;
  }

 private:
  pid_t child_;
};

}  // namespace headrace::transport::test
