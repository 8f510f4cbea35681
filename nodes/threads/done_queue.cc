#include "nodes/threads/done_queue.h"

#include <exception>
#include <memory>
#include <utility>

#include "nodes/threads/host_lock.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/thread.h"

namespace headrace::runtime {

void DoneQueue::push(std::vector<Done>& done) {
  if (done.empty()) return;
  for (auto& one : done) {
    if (one.placed) continue;
    post([callback = std::move(one.callback), answer = std::move(one.answer)]() mutable {
      callback(std::move(answer));
    });
  }
  bool begins = false;
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) waiting_.reserve(done.size());
    for (auto& one : done) {
      if (one.placed) waiting_.push_back(std::move(one));
    }
    begins = !waiting_.empty() && !std::exchange(running_, true);
  }
  done.clear();
  if (begins) workers_.push([this] { run(); });
}

void DoneQueue::post(std::function<void()> callback, const void* owner) {
  workers_.push(
      [this, held = hold(), callback = std::move(callback)]() mutable {
        call(callback);
        let_go();
        held.reset();
      },
      owner);
}

std::shared_ptr<const void> DoneQueue::hold() {
  const std::lock_guard lock(mutex_);
  ++apart_;
  return {this, [this](const void*) { end_apart(); }};
}

bool DoneQueue::idle() const {
  const std::lock_guard lock(mutex_);
  return all_ended();
}

// One batch; then it is another task's turn.
void DoneQueue::run() {
  std::vector<Done> taken;
  {
    const std::lock_guard lock(mutex_);
    taken.swap(waiting_);
  }
  std::size_t bytes = 0;
  for (auto& done : taken) {
    call(done);
    bytes += done.bytes;
  }
  let_go();
  places_.give_back(taken.size(), bytes);
  bool more = false;
  {
    const std::lock_guard lock(mutex_);
    more = !waiting_.empty();
    running_ = more;
    if (all_ended()) ended_.notify_all();
  }
  if (more) workers_.push([this] { run(); });
}

void DoneQueue::end_apart() {
  const std::lock_guard lock(mutex_);
  --apart_;
  if (all_ended()) ended_.notify_all();
}

bool DoneQueue::wait_idle(MonoTime until) {
  std::unique_lock lock(mutex_);
  return wait_until(ended_, lock, until, [this] { return all_ended(); });
}

void DoneQueue::call(Done& done) {
  call([&done] { done.callback(std::move(done.answer)); });
}

void DoneQueue::call(const std::function<void()>& callback) {
  try {
    const transport::ChildEndsHere forked;
    callback();
  } catch (const std::exception& error) {
    note_(LogCode::warning("job.callback_threw"),
          std::string("a `done` or on_stop callback threw: ") + error.what());
  } catch (...) {
    note_(LogCode::warning("job.callback_threw"),
          "a `done` or on_stop callback threw an exception that is not a "
          "std::exception");
  }
}

}  // namespace headrace::runtime
