#include "nodes/threads/workers.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "nodes/threads/interrupt.h"
#include "nodes/threads/thread.h"
#include "transport/system/forks.h"

namespace headrace::runtime {

namespace {

thread_local const Workers* employer = nullptr;
thread_local bool exits_in_task = false;

// exit() destroys the calling thread's objects before the static objects.
struct ExitWatch {
  ~ExitWatch() { exits_in_task = employer != nullptr; }
};
void watch_for_exit() { [[maybe_unused]] thread_local const ExitWatch watch; }

}  // namespace

bool Workers::on_worker() const { return employer == this; }
bool Workers::is_exiting_in_task() { return exits_in_task; }

Result<Workers::Reservation> Workers::reserve(std::size_t threads) {
  const transport::MutexLock lock(mutex_);
  *reserved_ += threads;
  Reservation reservation(this,
                          [reserved = reserved_, threads](const void*) { *reserved -= threads; });
  if (auto started = start_missing(); !started) return fail(started.error());
  if (!tasks_.empty()) work_.notify_all();
  return reservation;
}

Result<void> Workers::start_missing() {
  while (!closed_ && threads_.size() < *reserved_ + replaced_) {
    auto thread = start_thread("hr-work-" + std::to_string(next_name_), [this] { run(); });
    if (!thread) return fail(thread.error());
    threads_.push_back(std::move(*thread));
    ++next_name_;
  }
  return {};
}

// Tasks that remain after the last reservation has ended still get one thread.
bool Workers::full() const {
  return turns_.size() >= std::max<std::size_t>(*reserved_, 1) + replaced_;
}

void Workers::push(std::vector<Task>& tasks) {
  if (tasks.empty()) return;
  if (by_program()) {
    for (auto& task : tasks) push(std::move(task));
    return tasks.clear();
  }
  std::size_t idle = 0;
  {
    const transport::MutexLock lock(mutex_);
    if (!closed_) std::move(tasks.begin(), tasks.end(), std::back_inserter(tasks_));
    idle = full() ? 0 : idle_;
    call_watch();
  }
  wake(tasks.size(), idle);
  tasks.clear();
}

void Workers::push(Task task, const void* owner) {
  std::size_t idle = 0;
  {
    const transport::MutexLock lock(mutex_);
    if (closed_) return;
    if (by_program())
      return own_loop_->push([this, task = std::move(task)]() mutable { run_in_program(task); },
                             owner);
    tasks_.push_back(std::move(task));
    idle = full() ? 0 : idle_;
    call_watch();
  }
  wake(1, idle);
}

void Workers::wake(std::size_t tasks, std::size_t idle) {
  if (idle <= tasks) {
    if (idle > 0) work_.notify_all();
    return;
  }
  for (; tasks > 0; --tasks) work_.notify_one();
}

void Workers::run_here(const Task& task) const {
  const SignalMask::Scope open(signals_);
  run_as(task);
}

void Workers::run_as(const Task& task) const {
  watch_for_exit();
  const auto* before = std::exchange(employer, this);  // A callback may run another node's tasks.
  task();
  employer = before;
}

void Workers::run_in_program(Task& task) {
  {
    const transport::MutexLock lock(mutex_);
    if (closed_) return;
    ++in_program_;
  }
  const auto process = transport::forks();
  run_as([&] { std::exchange(task, nullptr)(); });
  if (transport::forks() != process) return;  // In a child, the mutex may be locked for ever.
  const transport::MutexLock lock(mutex_);
  --in_program_;
  if (closed_) left_.notify_all();
}

void Workers::run() {
  watch_for_exit();
  employer = this;
  transport::MutexLock lock(mutex_);
  const auto called = [this]() HEADRACE_REQUIRES(mutex_) {
    return closed_ || (!tasks_.empty() && !full());
  };
  for (;;) {
    if (!called()) {
      ++idle_;
      work_.wait(lock.native(), called);
      --idle_;
    }
    if (closed_) return;
    auto task = std::move(tasks_.front());
    tasks_.pop_front();
    Turn turn;
    turns_.push_back(&turn);
    call_watch();
    lock.unlock();
    {
      const SignalMask::Scope open(signals_);
      task();
      task = nullptr;  // Destroy the captures without the lock too.
    }
    lock.lock();
    std::erase(turns_, &turn);
    if (turn.replaced) --replaced_;
    if (closed_) left_.notify_all();
  }
}

// Starts or wakes hr-watch if tasks wait and no thread may take them.
void Workers::call_watch() {
  if (stand_ins_ == 0 || watches_ || closed_ || !crowded()) return;
  if (!watcher_.joinable()) {
    auto started = start_thread("hr-watch", [this] { watch(); });
    if (!started) return;  // The next task tries again.
    watcher_ = std::move(*started);
  }
  watches_ = true;
  watched_.notify_one();
}

void Workers::watch() {
  transport::MutexLock lock(mutex_);
  while (!closed_) {
    watched_.wait(lock.native(),
                  [this]() HEADRACE_REQUIRES(mutex_) { return closed_ || watches_; });
    while (!closed_ && crowded()) {
      for (Turn* turn : turns_) turn->seen = true;
      watched_.wait_for(lock.native(), kLong,
                        [this]() HEADRACE_REQUIRES(mutex_) { return closed_; });
      for (Turn* turn : turns_) {
        if (turn->seen && !turn->replaced && crowded()) replace(*turn);
      }
    }
    watches_ = false;
  }
}

void Workers::replace(Turn& turn) {
  if (replaced_ >= stand_ins_) return;
  turn.replaced = true;
  ++replaced_;
  if (start_missing()) return work_.notify_one();
  turn.replaced = false;
  --replaced_;
}

bool Workers::close(MonoTime until) {
  std::deque<Task> dropped;
  std::vector<std::thread> threads;
  {
    transport::MutexLock lock(mutex_);
    closed_ = true;
    dropped.swap(tasks_);
    work_.notify_all();
    watched_.notify_all();
    if (!wait_until(left_, lock.native(), until, [this]() HEADRACE_REQUIRES(mutex_) {
          return turns_.empty() && in_program_ == 0;
        }))
      return false;
    threads.swap(threads_);
    if (watcher_.joinable()) threads.push_back(std::move(watcher_));
  }
  for (auto& thread : threads) thread.join();
  return true;
}

}  // namespace headrace::runtime
