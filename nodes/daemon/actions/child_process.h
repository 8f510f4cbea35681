// Runs a program to its end: input from memory, output into memory, a time limit.
//
// Any thread, which waits. The program gets a process group of its own; if it takes too long or
// `stop` is requested, all its descendants die too. What it left running in the background when it
// ended by itself goes on, but nobody reads what that prints: it ends by SIGPIPE if it does.
// Needs SIGCHLD not to be ignored.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::daemon {

struct ChildProcess {
  std::vector<std::string> arguments;    // the program first: a path
  std::vector<std::string> environment;  // all of it, as NAME=value
  BytesView input;
  Millis timeout{60'000};
  std::size_t output_kept = 4096;  // bytes; the rest is read and dropped
  std::function<void(BytesView)> errors{};  // takes standard error, which is no output then
  // Asked now and then. Once it says so the program and its descendants get SIGTERM,
  // and are killed when the program has ended, or after
  // `grace`. With this the program is killed, too, if this process is.
  std::function<bool()> stopping{};
  std::function<Millis()> grace{};  // Asked again until the kill, so it can shorten the time.
  int* start_error = nullptr;  // receives the errno if the program cannot be started
};

struct ChildEnd {
  int code = 0;    // what it returned; 128 + the signal that ended it
  Bytes output{};  // standard output and error, as they came
  std::size_t output_dropped = 0;
};

// kTimeout and kClosed: killed. kInvalid: it could not be started.
Result<ChildEnd> run(const ChildProcess& child, const std::stop_token& stop);

}  // namespace headrace::daemon
