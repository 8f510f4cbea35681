// Notes: the queue of a node's log messages on their way to the program (NodeOptions::note).
//
// Owned by the runtime. Any thread may call add(), including the loop, because add() waits neither
// for the program's callback nor for standard error. A worker writes the messages one at a time and
// in order. The thread that closes the node calls close(), before it closes the workers.
//
// At most kMost messages wait, and at most kMost are accepted in a second, because a callback may
// fail a million times. Routine messages may use only half of these limits, so that they hide no
// warning. The number of dropped messages is logged before the next message, or by close().
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <string>

#include "core/base/log.h"
#include "headrace/node.h"
#include "headrace/time.h"
#include "nodes/threads/workers.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class Notes final {
 public:
  static constexpr std::size_t kMost = 256;

  // The callback and the node's name are read from `options` for each message.
  Notes(Workers& workers, const NodeOptions& options, LogSink sink = {})
      : workers_(workers), options_(options), sink_(std::move(sink)) {}

  void add(LogCode code, std::string text, MonoTime now);
  // Waits for the queue to empty, but not beyond `until`. The remaining messages, and all later
  // ones, go to standard error.
  void close(MonoTime until);

 private:
  enum class Taken { kDone, kToRun, kTooLate };  // kToRun: a worker must now call run().

  struct Message {
    LogCode code;
    NodeNote note;
  };

  Message message_of(LogCode code, std::string text) const;
  Taken take(Message& message, MonoTime now);
  Message left_out() HEADRACE_REQUIRES(mutex_);
  void run();
  void tell(const Message& note) const;
  void print(const Message& message) const;

  Workers& workers_;
  const NodeOptions& options_;
  const LogSink sink_;
  transport::Mutex mutex_;
  std::condition_variable_any idle_;
  std::deque<Message> waiting_ HEADRACE_GUARDED_BY(mutex_);
  bool running_ HEADRACE_GUARDED_BY(mutex_) = false;  // A worker is in run(), or is scheduled.
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
  MonoTime second_ HEADRACE_GUARDED_BY(mutex_){};  // The start of the current second.
  std::size_t in_second_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::size_t left_out_ HEADRACE_GUARDED_BY(mutex_) = 0;
};

}  // namespace headrace::runtime
