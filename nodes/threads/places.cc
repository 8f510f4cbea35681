#include "nodes/threads/places.h"

#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

Result<void> Places::take(std::size_t bytes, MonoTime deadline, bool callback) {
  std::unique_lock lock(mutex_);
  const auto closed = [&] { return closed_ || (shut_ && !callback); };
  const auto ready = [&] { return closed() || callback || fits(bytes); };
  if (!ready()) {
    ++waiting_;
    wait_until(room_, lock, deadline, ready);
    --waiting_;
  }
  if (closed()) return fail(Code::kClosed, "the node is closed");
  if (!ready()) {
    return fail(Code::kTimeout,
                "nothing was done: the node is still busy with " + std::to_string(calls_) +
                    " pending calls of " + std::to_string(bytes_) +
                    " bytes in total; try again later");
  }
  ++calls_;
  bytes_ += bytes;
  return {};
}

Result<bool> Places::try_take(std::size_t bytes, bool callback) {
  const std::lock_guard lock(mutex_);
  if (closed_ || (shut_ && !callback)) return fail(Code::kClosed, "the node is closed");
  if (!fits(bytes)) return false;
  ++calls_;
  bytes_ += bytes;
  return true;
}

void Places::give_back(std::size_t calls, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  calls_ -= calls;
  bytes_ -= bytes;
  const bool roomy = calls_ <= most_calls_ / 4 * 3 && bytes_ <= most_bytes_ / 4 * 3;
  if (waiting_ > 0 && roomy) room_.notify_all();
}

void Places::shut() {
  const std::lock_guard lock(mutex_);
  shut_ = true;
  room_.notify_all();
}

void Places::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  room_.notify_all();
}

}  // namespace headrace::runtime
