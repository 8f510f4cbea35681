#include "nodes/runtime/notes.h"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <optional>
#include <utility>

#include "core/base/c1_controls.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/thread.h"

namespace headrace::runtime {

Notes::Message Notes::message_of(LogCode code, std::string text) const {
  return {code, {code.level(), options_.name, std::move(text), code.name()}};
}

void Notes::print(const Message& message) const {
  const NodeNote& note = message.note;
  if (sink_.write) return sink_.write(message.code, note.text);
  if (note.level == NoteLevel::kInformation && std::getenv("HEADRACE_LOG") == nullptr) return;
  const auto node = note.node.empty() ? std::string() : ' ' + note.node;
  // One write for each line, because other threads and processes write there too.
  std::fputs(escape_c1_controls("headrace" + node + ": " + note.text + '\n').c_str(), stderr);
}

void Notes::add(LogCode code, std::string text, MonoTime now) {
  const auto level = code.log_level();
  if (sink_.wants ? !sink_.wants(level) : level == LogLevel::kDebug) return;
  Message note = message_of(code, std::move(text));
  switch (take(note, now)) {
    case Taken::kToRun: return workers_.push([this] { run(); });
    case Taken::kTooLate: return print(note);
    case Taken::kDone: return;
  }
}

Notes::Taken Notes::take(Message& message, MonoTime now) {
  const transport::MutexLock lock(mutex_);
  if (closed_) return Taken::kTooLate;
  if (now - second_ >= std::chrono::seconds(1)) {
    second_ = now;
    in_second_ = 0;
  }
  const auto most = message.note.level == NoteLevel::kWarning ? kMost : kMost / 2;
  if (waiting_.size() >= most || in_second_ >= most) {
    ++left_out_;
    return Taken::kDone;
  }
  ++in_second_;
  if (left_out_ > 0) waiting_.push_back(left_out());
  waiting_.push_back(std::move(message));
  return std::exchange(running_, true) ? Taken::kDone : Taken::kToRun;
}

Notes::Message Notes::left_out() {
  return message_of(LogCode::warning("log.messages_dropped"),
                    "log messages dropped because too many arrived at once: " +
                        std::to_string(std::exchange(left_out_, 0)));
}

void Notes::run() {
  // If the callback forks on a thread of the program, the child returns here and must log no more.
  for (const auto process = transport::forks(); transport::forks() == process;) {
    std::optional<Message> note;
    {
      const transport::MutexLock lock(mutex_);
      if (waiting_.empty()) {
        running_ = false;
        idle_.notify_all();
        return;
      }
      note = std::move(waiting_.front());
      waiting_.pop_front();
    }
    tell(*note);
  }
}

void Notes::tell(const Message& note) const {
  if (sink_.write || !options_.note) return print(note);
  std::string why = "an exception that is not a std::exception";
  try {
    const transport::ChildEndsHere forked;
    return options_.note(note.note);
  } catch (const std::exception& error) {
    why = error.what();
  } catch (...) {
  }
  print(note);
  print(message_of(LogCode::warning("log.callback_threw"), "the log callback threw: " + why));
}

void Notes::close(MonoTime until) {
  let_go_to_wait();
  std::deque<Message> rest;
  {
    const transport::MutexLock lock(mutex_);
    while (running_ && !closed_ && mono_now() < until) idle_.wait_for(mutex_, kInterruptLook);
    closed_ = true;
    rest.swap(waiting_);
    if (left_out_ > 0) rest.push_back(left_out());
  }
  for (const auto& note : rest) print(note);
}

}  // namespace headrace::runtime
