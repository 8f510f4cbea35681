#include "transport/system/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

namespace headrace::transport {

void fill_standard_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) >= 0) continue;
    // open() takes the lowest free number, unless another thread has just taken that number.
    const int opened = ::open("/dev/null", O_WRONLY);
    if (opened > STDERR_FILENO) ::close(opened);
  }
}

}  // namespace headrace::transport
