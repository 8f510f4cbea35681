#include "bindings/python/worker/standard_streams.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <atomic>

#include "bindings/python/convert.h"
#include "bindings/python/interpreter.h"
#include "nodes/threads/clock.h"

namespace headrace::python {
namespace {

constexpr Millis kStreamPatience{1000};

bool has_room(int descriptor, Millis timeout = {}) {
  pollfd wanted{descriptor, POLLOUT, 0};
  return ::poll(&wanted, 1, static_cast<int>(timeout.count())) > 0;
}

// Other programs share the descriptor's flags, so O_NONBLOCK needs a second opening of the file.
class StandardStream final {
 public:
  explicit StandardStream(int descriptor) : shared_(descriptor) {
    ::fstat(shared_, &file_);
    unsigned number = 0;  // Opening the master side of a terminal would create another terminal.
    if (S_ISFIFO(file_.st_mode) || (::isatty(shared_) && ::ioctl(shared_, TIOCGPTN, &number) < 0)) {
      const auto path = "/proc/self/fd/" + std::to_string(shared_);
      own_ = ::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    }
  }

  ssize_t write(std::string_view text) {
    if (!is_guarded()) return ::write(shared_, text.data(), text.size());
    // A full pipe may still take a few bytes, so a successful write does not prove a recovery.
    if (blocked_ && has_room(shared_) && blocked_.exchange(false) && in_line_) write_now("\n");
    auto rest = text;
    for (auto progress_at = runtime::mono_now(); !rest.empty();) {
      if (const auto written = blocked_ ? 0 : write_now(rest); written > 0) {
        in_line_ = rest[static_cast<std::size_t>(written - 1)] != '\n';
        rest.remove_prefix(static_cast<std::size_t>(written));
        progress_at = runtime::mono_now();
      } else if (written < 0 && errno != EAGAIN && errno != EINTR) {
        return -1;
      } else if (blocked_ || runtime::mono_now() - progress_at >= kStreamPatience) {
        blocked_ = true;
        dropped_ += static_cast<std::uint64_t>(std::ranges::count(std::exchange(rest, {}), '\n'));
      } else {
        has_room(shared_, kStreamPatience / 10);
      }
    }
    return std::ssize(text);
  }

  std::uint64_t dropped() const { return dropped_; }

 private:
  // A regular file has no reader. If a task redirects the descriptor, that output is not the log.
  bool is_guarded() const {
    struct stat now {};
    return !S_ISREG(file_.st_mode) && ::fstat(shared_, &now) == 0 && now.st_dev == file_.st_dev &&
           now.st_ino == file_.st_ino;
  }

  ssize_t write_now(std::string_view text) const {
    if (S_ISSOCK(file_.st_mode)) return ::send(shared_, text.data(), text.size(), MSG_DONTWAIT);
    // A forked process may have closed `own_`, and another user's pipe cannot be opened again.
    if (own_ >= 0 && forks_ == forks()) return ::write(own_, text.data(), text.size());
    return has_room(shared_) ? ::write(shared_, text.data(), text.substr(0, PIPE_BUF).size()) : 0;
  }

  const int shared_;
  int own_ = -1;
  const unsigned forks_ = forks();
  struct stat file_ {};
  std::atomic<bool> blocked_ = false, in_line_ = false;
  std::atomic<std::uint64_t> dropped_ = 0;
};

StandardStream& standard_stream(int descriptor) {
  static std::array streams{StandardStream(STDOUT_FILENO), StandardStream(STDERR_FILENO)};
  return streams[descriptor == STDOUT_FILENO ? 0 : 1];
}

}  // namespace

ssize_t write_or_drop(int descriptor, std::string_view text) {
  if (descriptor > STDERR_FILENO) return ::write(descriptor, text.data(), text.size());
  return standard_stream(descriptor).write(text);
}

std::uint64_t dropped_lines() {
  return standard_stream(STDOUT_FILENO).dropped() + standard_stream(STDERR_FILENO).dropped();
}

void bind_standard_streams(py::module_& module) {
  module.def("_dropped_lines", dropped_lines);
  module.def("_write_or_drop", [](int descriptor, const py::buffer& data) {
    const auto bytes = py::reinterpret_steal<py::bytes>(PyBytes_FromObject(data.ptr()));
    if (!bytes) throw py::error_already_set();
    const std::string_view text = bytes;
    // During the exit, a GilRelease would park this thread, which holds the lock of the stream.
    PyThreadState* const state = PyEval_SaveThread();
    const auto written = write_or_drop(descriptor, text);
    PyEval_RestoreThread(state);  // It preserves errno.
    if (written >= 0) return written;
    PyErr_SetFromErrno(PyExc_OSError);
    throw py::error_already_set();
  });
}

}  // namespace headrace::python
