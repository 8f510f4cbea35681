// Calls the functions of tools/packaging/manylinux/include.
// The exit code is the number of the failed check.
#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>

#include "tools/packaging/manylinux/include/unistd.h"

// The test chooses whether the system seems to have pthread_cond_clockwait().
extern "C" void* __real_dlsym(void* library, const char* name);
extern "C" void* __wrap_dlsym(void* library, const char*) {
  return __real_dlsym(library, std::getenv("FOUND"));
}

namespace {

bool closes_only_the_range(int (*close_files)(unsigned, unsigned)) {
  for (int fd = 10; fd < 500; ++fd) ::dup2(STDERR_FILENO, fd);
  if (close_files(11, 498) != 0) return false;
  for (int fd = 10; fd < 500; ++fd) {
    if ((::fcntl(fd, F_GETFD) >= 0) != (fd == 10 || fd == 499)) return false;
  }
  return true;
}

bool waits_until_the_deadline() {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable condition;
  return condition.wait_for(lock, std::chrono::milliseconds(200)) == std::cv_status::timeout;
}

}  // namespace

int main() {
  const auto with_system_call = [](unsigned first, unsigned last) {
    return ::close_range(first, last, 0);
  };
  if (!closes_only_the_range(with_system_call)) return 1;
  if (!closes_only_the_range(headrace_close_listed)) return 2;
  return waits_until_the_deadline() ? 0 : 3;
}
