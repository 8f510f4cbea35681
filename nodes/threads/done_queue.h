// DoneQueue: runs the `done` callbacks of calls on workers: those of add_async one at a time and in the
// order of the answers, the others each by itself, so that one that waits holds up no other.
//
// Owned by the runtime. push() from any thread. A callback that throws is noted and passed
// over. The place of a call is given back when its callback has ended, so a slow callback slows its
// callers instead of piling up.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/call/answers.h"
#include "core/turn/actions.h"
#include "nodes/threads/places.h"
#include "nodes/threads/workers.h"

namespace headrace::runtime {

struct Done {
  std::function<void(Result<Answer>)> callback;
  Result<Answer> answer;
  std::size_t bytes = 0;  // of its place
  bool placed = true;     // it has one: an add
};

class DoneQueue final {
 public:
  DoneQueue(Workers& workers, Places& places, Log note)
      : workers_(workers), places_(places), note_(std::move(note)) {}

  // Takes them out of `done`.
  void push(std::vector<Done>& done);
  // Runs one callback by itself. See OwnLoop::run_tasks_of() for `owner`.
  void post(std::function<void()> callback, const void* owner = nullptr);
  // Keeps the queue from being idle, and so the node from ending, while the result exists.
  [[nodiscard]] std::shared_ptr<const void> hold();
  // Runs a callback on the calling thread, and logs its exception.
  void call(const std::function<void()>& callback);
  bool idle() const;
  // Until all that were pushed have run. False if `until` came first.
  bool wait_idle(MonoTime until = kNever);

 private:
  void run();
  void end_apart();
  bool all_ended() const { return !running_ && apart_ == 0; }
  void call(Done& done);

  Workers& workers_;
  Places& places_;
  const Log note_;
  mutable std::mutex mutex_;
  std::condition_variable ended_;
  std::vector<Done> waiting_;  // guarded by mutex_
  bool running_ = false;       // guarded by mutex_: a worker has it, or is asked to
  std::size_t apart_ = 0;      // guarded by mutex_: callbacks by themselves that have not ended
};

}  // namespace headrace::runtime
