// The log of a daemon, on standard error.
#pragma once

#include "core/base/log.h"
#include "headrace/node.h"

namespace headrace::cli {

// Any thread may use the functions that a LogWriter returns, also after the writer's end.
class LogWriter final {
 public:
  // For the parts of the daemon.
  Log log() const;
  // For NodeOptions::note.
  std::function<void(const NodeNote&)> notes() const;
};

}  // namespace headrace::cli
