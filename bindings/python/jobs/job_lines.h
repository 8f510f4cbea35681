// The two lines that `headrace worker` logs for each job. headrace/_worker/logs.py decides where
// they go. They are made here, because in Python they cost more than a short job does.
#pragma once

#include <string>
#include <string_view>

#include "headrace/ids.h"

namespace headrace::python {

struct JobLine {
  JobId id;
  std::string_view topic;
  unsigned attempt = 0;
  std::string_view outcome;  // Such as "returned". Empty in the line of the start.
  double seconds = 0;        // From the start to the outcome.
};

// The text of the line, without the time, the level and the process.
std::string message_of(const JobLine& line);

// Writes the line to `descriptor` in the worker's default format. Nothing is buffered, because a
// crash must lose no line. Call with the GIL, which is released for the write.
//
// Returns the text that the caller must write instead, which is valid until the thread's next call.
// That is the rest after an error or a partial write. It is the whole line if `descriptor` is
// negative, or if the line is not printable ASCII.
std::string_view write_line(int descriptor, const JobLine& line);

}  // namespace headrace::python
