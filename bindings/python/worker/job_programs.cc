#include "bindings/python/worker/job_programs.h"

#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <vector>

#include "bindings/python/errors.h"
#include "transport/system/descendants.h"
#include "transport/system/forks.h"
#include "transport/system/thread.h"

namespace headrace::python {
namespace {

// A new mark costs a system call, which would slow down the shortest jobs by several percent. The
// start of a program takes longer than this time, so jobs that begin within it can share a mark.
constexpr std::chrono::microseconds kShareMarkFor{100};

// The child writes these marks to a file in memory, so that its parent can read them after a crash.
// Each field is 0 or one of the child's own marks, wherever the child is interrupted.
struct JobMarks {
  using Mark = std::atomic<std::uint64_t>;
  struct Range {
    Mark first, last;
  };

  Mark initial, latest;
  Mark oldest_running;
  std::array<Range, 128> stopped;  // The most recent jobs that have ended after a stop.

  void kill(pid_t child) const {
    const auto is_wanted = [this](std::uint64_t mark) {
      const auto covers = [mark](std::uint64_t first, std::uint64_t last) {
        return first != transport::kNoMark && first <= mark && mark <= last;
      };
      return covers(oldest_running, latest) ||
             std::ranges::any_of(stopped, [&](auto& job) { return covers(job.first, job.last); });
    };
    const auto is_own = [this](std::uint64_t mark) { return initial <= mark && mark <= latest; };
    transport::Descendants{child, is_wanted, is_own}.kill();
  }
};

// The mark belongs to the process, and so does this state. Jobs may still run during the exit.
struct JobTracker {
  JobMarks& marks;
  unsigned forks = transport::forks();
  std::vector<std::uint64_t> running{};  // In ascending order.
  std::size_t stops = 0;
  std::chrono::steady_clock::time_point marked_at{};
};
JobTracker* job_tracker = nullptr;

bool tracks_jobs() { return job_tracker != nullptr && job_tracker->forks == transport::forks(); }

[[noreturn]] void raise_os_error() {
  PyErr_SetFromErrno(PyExc_OSError);
  throw pybind11::error_already_set();
}

// A Python that was built for an old glibc lacks os.memfd_create().
int memory_file() {
  const int file = ::memfd_create("headrace-worker", MFD_CLOEXEC);
  if (file < 0) raise_os_error();
  return file;
}

void track_programs(int file, int lifeline) {
  void* const shared =
      ::mmap(nullptr, sizeof(JobMarks), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (shared == MAP_FAILED || ::ftruncate(file, sizeof(JobMarks)) != 0) raise_os_error();
  auto& marks = *static_cast<JobMarks*>(shared);
  marks.latest = marks.initial = transport::random_mark();
  transport::set_mark(marks.initial);
  job_tracker = new JobTracker{marks};
  const auto await_death_of_parent = [lifeline] {
    pollfd pipe{lifeline, 0, 0};
    while (::poll(&pipe, 1, -1) < 0 && errno == EINTR) continue;
    if ((pipe.revents & POLLHUP) != 0) kill_own_process();
  };
  take(transport::start_thread("hr-lifeline", await_death_of_parent)).detach();
}

void kill_child(pid_t child, int file) {
  ::kill(-child, SIGSTOP);  // No job begins after the marks have been read.
  JobMarks marks{};         // The file is empty if the child has not come far enough.
  [[maybe_unused]] const auto size = ::pread(file, &marks, sizeof marks, 0);
  marks.kill(child);
}

std::uint64_t take_next_mark() {
  if (!tracks_jobs()) return transport::kNoMark;
  transport::set_mark(++job_tracker->marks.latest);
  return job_tracker->marks.latest;
}

}  // namespace

std::uint64_t begin_job_programs() {
  if (!tracks_jobs()) return transport::kNoMark;
  const auto now = std::chrono::steady_clock::now();
  if (now - job_tracker->marked_at >= kShareMarkFor) {
    job_tracker->marked_at = now;
    transport::set_mark(++job_tracker->marks.latest);
  }
  const std::uint64_t mark = job_tracker->marks.latest;
  job_tracker->running.push_back(mark);
  job_tracker->marks.oldest_running = job_tracker->running.front();
  return mark;
}

void end_job_programs(std::uint64_t mark, bool was_stopping) {
  if (!tracks_jobs()) return;
  auto& marks = job_tracker->marks;
  auto& running = job_tracker->running;
  const auto job = std::ranges::lower_bound(running, mark);
  if (job == running.end() || *job != mark) return;
  running.erase(job);
  if (was_stopping) {
    auto& range = marks.stopped.at(job_tracker->stops++ % marks.stopped.size());
    range.first = mark;
    range.last = marks.latest.load();
  }
  marks.oldest_running = running.empty() ? transport::kNoMark : running.front();
}

void kill_own_process() {
  if (tracks_jobs()) job_tracker->marks.kill(::getpid());
  ::kill(::getpid(), SIGKILL);
}

void bind_job_programs(pybind11::module_& module) {
  module.def("_memory_file", memory_file);
  module.def("_track_programs", track_programs);
  module.def("_take_next_mark", take_next_mark);
  module.def("_kill_own_process", kill_own_process);
  module.def("_kill_child", kill_child);
}

}  // namespace headrace::python
