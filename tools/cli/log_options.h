// The log of a daemon or a worker on standard error, and the options --log-level and --log-format.
#pragma once

#include <memory>
#include <string>

#include "core/base/log.h"
#include "tools/cli/options.h"

namespace headrace::cli {

void declare_log_options(Options& options, const char* default_level);

// Any thread may use the functions that a LogWriter returns, also after the writer is destroyed.
class LogWriter final {
 public:
  LogWriter();

  // Applies the level and the format. kInvalid leaves both as they were.
  Result<void> apply(const Options& options);
  // The node's name, for the JSON format.
  void set_node(std::string name);

  // For the parts of the daemon.
  Log log() const;
  // For runtime::InternalOptions::log.
  LogSink sink() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace headrace::cli
