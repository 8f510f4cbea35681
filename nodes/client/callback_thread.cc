#include "nodes/client/callback_thread.h"

#include <cstdio>
#include <exception>
#include <string>
#include <utility>

#include "nodes/threads/interrupt.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

void run_callback(const std::function<void()>& callback) {
  try {
    const transport::ChildEndsHere forked;
    callback();
  } catch (const std::exception& error) {
    const auto line = std::string("headrace: warning: a callback threw: ") + error.what() + '\n';
    std::fputs(line.c_str(), stderr);  // A client has no log.
  } catch (...) {
    std::fputs("headrace: warning: a callback threw an exception that is not a std::exception\n",
               stderr);
  }
}

}  // namespace

Result<void> CallbackThread::start() {
  const std::lock_guard lock(mutex_);
  if (finishing_) return fail(Code::kClosed, "the client is closed");
  if (thread_ != std::thread::id()) return {};
  auto thread =
      transport::start_thread("hr-callback", [self = shared_from_this()] { self->run(); });
  if (!thread) return fail(thread.error());
  thread_ = thread->get_id();
  thread->detach();
  return {};
}

void CallbackThread::push(std::function<void()> callback) {
  const std::lock_guard lock(mutex_);
  waiting_.push_back(std::move(callback));
  changed_.notify_all();
}

void CallbackThread::finish(MonoTime deadline) {
  std::unique_lock lock(mutex_);
  finishing_ = true;
  changed_.notify_all();
  if (thread_ == std::this_thread::get_id()) return;
  runtime::wait_until(changed_, lock, deadline, [this] { return thread_ == std::thread::id(); });
}

void CallbackThread::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return finishing_ || !waiting_.empty(); });
    if (waiting_.empty()) break;
    auto batch = std::exchange(waiting_, {});
    lock.unlock();
    {
      const runtime::SignalMask::Scope open(signals_);
      for (const auto& callback : batch) run_callback(callback);
    }
    batch.clear();
    runtime::let_go();  // Python's callbacks keep the GIL for the whole batch.
    lock.lock();
  }
  thread_ = {};
  changed_.notify_all();
}

}  // namespace headrace::client
