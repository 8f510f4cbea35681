#include "nodes/daemon/actions/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <utility>

#include "nodes/daemon/actions/memory_file.h"
#include "transport/system/descendants.h"
#include "transport/system/file_limit.h"
#include "transport/system/programs.h"

namespace headrace::daemon {
namespace {

using Steady = std::chrono::steady_clock;

constexpr Millis kLook{100};  // how long a request to stop may wait

using Streams = std::array<int, 3>;  // input, output, errors

class Fd final {
 public:
  explicit Fd(int fd = -1) : fd_(fd) {}
  ~Fd() { reset(); }
  Fd(Fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Fd& operator=(Fd&&) = delete;
  void reset() {
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

tl::unexpected<Error> failed(const std::string& what, int error) {
  return fail(Code::kInvalid, what + ": " + std::strerror(error));
}

int wait_for(pid_t pid) {
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// What the new process does before it is the program. It has our memory until then, so it only makes
// system calls.
[[noreturn]] void become(char* const* arguments, char* const* environment, const Streams& streams,
                         bool tied, std::uint64_t mark, int report) {
  struct sigaction usual {};
  usual.sa_handler = SIG_DFL;
  for (int signal = 1; signal < NSIG; ++signal) ::sigaction(signal, &usual, nullptr);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::setpgid(0, 0);
  transport::set_mark(mark);
  if (tied) ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  transport::restore_file_limit();
  if (::dup2(streams[0], STDIN_FILENO) >= 0 && ::dup2(streams[1], STDOUT_FILENO) >= 0 &&
      ::dup2(streams[2], STDERR_FILENO) >= 0) {
    // execve closes the report.
    ::close_range(STDERR_FILENO + 1, static_cast<unsigned>(report) - 1, 0);
    ::close_range(static_cast<unsigned>(report) + 1, ~0U, 0);
    ::execve(arguments[0], arguments, environment);
  }
  const int error = errno;
  [[maybe_unused]] const auto written = ::write(report, &error, sizeof error);
  ::_exit(127);
}

struct Pipe {
  Fd ours, theirs;
};

Result<Pipe> make_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return failed("cannot create a pipe for the command's output", errno);
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  return Pipe{Fd(ends[0]), Fd(ends[1])};
}

// Returns the errno that become() has written, or 0 once the program runs. Shared memory would not
// do, because the thread sanitizer and emulators turn vfork into fork.
int read_start_error(Pipe& report) {
  report.theirs.reset();
  pollfd readable{report.ours.get(), POLLIN, 0};
  while (::poll(&readable, 1, -1) < 0 && errno == EINTR) continue;
  int error = 0;
  return ::read(readable.fd, &error, sizeof error) == sizeof error ? error : 0;
}

// Neither our descriptors, nor our signals' masks and handlers, nor our process group, nor our limit
// of open files, which posix_spawn can't change.
Result<pid_t> start(const ChildProcess& child, const Streams& streams, std::uint64_t mark) {
  const auto arguments = transport::to_argv(child.arguments);
  const auto environment = transport::to_argv(child.environment);
  auto report = make_pipe();
  if (!report) return fail(report.error());
  // No handler of ours may run in the new process while it has our memory.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t pid = ::vfork();  // NOLINT(clang-analyzer-security.insecureAPI.vfork)
  if (pid == 0) become(arguments.data(), environment.data(), streams, child.stopping != nullptr, mark, report->theirs.get());
  int error = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (pid > 0) error = read_start_error(*report);
  if (error == 0) return pid;
  if (child.start_error != nullptr) *child.start_error = error;
  if (pid > 0) wait_for(pid);
  return failed("cannot start " + child.arguments.front(), error);
}

// What is there now, of one that prints without end no more than the largest pipe holds.
void read_some(pollfd& from, const std::function<void(BytesView)>& take) {
  std::array<char, 16 << 10> bytes;
  for (int left = 64; left > 0 && from.fd >= 0; --left) {
    const auto size = ::read(from.fd, bytes.data(), bytes.size());
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) from.fd = -1;
    if (size > 0) take({bytes.data(), static_cast<std::size_t>(size)});
  }
}

}  // namespace

Result<ChildEnd> run(const ChildProcess& child, const std::stop_token& stop) {
  const auto input = MemoryFile::with(child.input);  // no pipe: it may be read late, or never
  if (!input) return fail(input.error());
  auto output = make_pipe(), errors = child.errors ? make_pipe() : Pipe{Fd(), Fd()};
  if (!output || !errors) return fail((output ? errors : output).error());
  const auto mark = transport::random_mark();
  const auto pid = start(child, {input->fd(), output->theirs.get(), (child.errors ? errors : output)->theirs.get()}, mark);
  if (!pid) return fail(pid.error());
  const transport::Descendants programs{*pid, [mark](std::uint64_t other) { return other == mark; }};
  output->theirs.reset();
  errors->theirs.reset();
  // Readable when the program has ended. Without one the look at its end comes every kLook.
  const Fd ended(static_cast<int>(::syscall(SYS_pidfd_open, *pid, 0)));
  auto deadline = Steady::now() + child.timeout;
  ChildEnd end;
  const auto keep = [&](BytesView bytes) {
    const auto taken = bytes.substr(0, child.output_kept - end.output.size());
    end.output += taken;
    end.output_dropped += bytes.size() - taken.size();
  };
  std::array wait{pollfd{output->ours.get(), POLLIN, 0}, pollfd{errors->ours.get(), POLLIN, 0},
                  pollfd{ended.get(), POLLIN, 0}};
  for (bool told = false;;) {
    if (!told && child.stopping && (told = child.stopping())) programs.terminate();
    if (told) deadline = std::min(deadline, Steady::now() + child.grace());
    const auto left = std::chrono::ceil<Millis>(deadline - Steady::now());
    const bool late = left <= Millis{0};
    if (late || stop.stop_requested()) {
      programs.kill();  // its leader is not waited for yet, so the group is still its own
      wait_for(*pid);
      if (told) return fail(Code::kClosed, "killed: the command did not exit when asked to stop");
      if (!late) return fail(Code::kClosed, "killed because its registration is stopping");
      return fail(Code::kTimeout,
                  "killed: it took longer than " + std::to_string(child.timeout.count()) + " ms");
    }
    ::poll(wait.data(), wait.size(), static_cast<int>(std::min(left, kLook).count()));
    siginfo_t info{};
    const bool over =
        ::waitid(P_PID, static_cast<id_t>(*pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
        info.si_pid == *pid;
    read_some(wait[0], keep);
    read_some(wait[1], child.errors);
    if (over) wait[2].fd = -1;
    // What it has started has the same grace, for as long as that holds its output.
    if (over && told && wait[0].fd < 0 && wait[1].fd < 0) deadline = Steady::now();
    if (!over || told) continue;
    end.code = wait_for(*pid);
    return end;
  }
}

}  // namespace headrace::daemon
