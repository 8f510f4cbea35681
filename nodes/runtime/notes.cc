#include "nodes/runtime/notes.h"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <utility>

#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"
#include "transport/thread.h"

namespace headrace::runtime {

namespace {

NodeNote node_note(LogCode code, std::string node, std::string text) {
  return {code.level(), std::move(node), std::move(text), code.name()};
}

void print(const NodeNote& note) {
  if (note.level == NoteLevel::kInformation && std::getenv("HEADRACE_LOG") == nullptr) return;
  const auto node = note.node.empty() ? std::string() : ' ' + note.node;
  // One write a line: others write there, too.
  std::fputs(("headrace" + node + ": " + note.text + '\n').c_str(), stderr);
}

}  // namespace

void Notes::add(LogCode code, std::string text, MonoTime now) {
  NodeNote note = node_note(code, options_.name, std::move(text));
  switch (take(note, now)) {
    case Taken::kToRun: return workers_.push([this] { run(); });
    case Taken::kTooLate: return print(note);
    case Taken::kDone: return;
  }
}

Notes::Taken Notes::take(NodeNote& note, MonoTime now) {
  const transport::MutexLock lock(mutex_);
  if (closed_) return Taken::kTooLate;
  if (now - second_ >= std::chrono::seconds(1)) {
    second_ = now;
    in_second_ = 0;
  }
  if (waiting_.size() >= kMost || in_second_ >= kMost) {
    ++left_out_;
    return Taken::kDone;
  }
  ++in_second_;
  if (left_out_ > 0) waiting_.push_back(left_out());
  waiting_.push_back(std::move(note));
  return std::exchange(running_, true) ? Taken::kDone : Taken::kToRun;
}

NodeNote Notes::left_out() {
  return node_note(LogCode::warning("log.messages_dropped"), options_.name,
                   "log messages dropped because too many arrived at once: " +
                       std::to_string(std::exchange(left_out_, 0)));
}

void Notes::run() {
  // On a thread of the program a child that the function forks off returns here, and tells no more.
  for (const auto process = transport::forks(); transport::forks() == process;) {
    NodeNote note;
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
    tell(note);
  }
}

void Notes::tell(const NodeNote& note) const {
  if (!options_.note) return print(note);
  std::string why = "an exception that is not a std::exception";
  try {
    const transport::ChildEndsHere forked;
    return options_.note(note);
  } catch (const std::exception& error) {
    why = error.what();
  } catch (...) {
  }
  print(note);
  print(node_note(LogCode::warning("log.callback_threw"), note.node,
                  "the log callback threw: " + why));
}

void Notes::close(MonoTime until) {
  let_go_to_wait();
  std::deque<NodeNote> rest;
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
