// Notes: what a node has to say, on its way to whoever runs the program (NodeOptions::note).
//
// Owned by the runtime. add() by any thread, the loop too: it never waits for the program's function,
// nor for standard error. Those have a worker, for one note at a time and in order. close() by the
// thread that closes the node, before it closes the workers.
//
// No more than kMost wait, and no more are taken in a second, as a callback may fail a million times.
// Routine messages may use only half of that room, so that a flood of them hides no warning.
// How many were left out stands before the next one, or at the end.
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

  // `options`: the function, and the node's name as it is when a note comes.
  Notes(Workers& workers, const NodeOptions& options, LogSink sink = {})
      : workers_(workers), options_(options), sink_(std::move(sink)) {}

  void add(LogCode code, std::string text, MonoTime now);
  // Until all were taken, or until that time. What is left then goes to standard error, and so does all
  // that comes later.
  void close(MonoTime until);

 private:
  enum class Taken { kDone, kToRun, kTooLate };  // kToRun: and a worker has to run()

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
  bool running_ HEADRACE_GUARDED_BY(mutex_) = false;  // a worker has it, or is asked to
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
  MonoTime second_ HEADRACE_GUARDED_BY(mutex_){};  // when the present one began
  std::size_t in_second_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::size_t left_out_ HEADRACE_GUARDED_BY(mutex_) = 0;
};

}  // namespace headrace::runtime
