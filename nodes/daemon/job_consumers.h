// JobConsumers: consumers whose handlers are no program's own code, but a command, a webhook or a mail.
//
// A command gets the job's parameters in its environment (command_environment.h, and HEADRACE_ATTEMPT, HEADRACE_KEY) and
// the payload on its standard input. What it prints is the result, and its standard error the job's log. It returns 0
// for success and 75 for "try again", as does one that a signal ends; anything else gives the job up. When the job is
// to stop it gets SIGTERM, and SIGKILL three seconds later.
//
// One thread, and the node's for the handlers. Ends before its node does.
#pragma once

#include <atomic>

#include "nodes/daemon/daemon.h"

namespace headrace::daemon {

class JobConsumers final {
 public:
  using Handler = std::function<JobOutcome(RunningJob&)>;

  explicit JobConsumers(Node& node) : node_(node) {}

  // kInvalid if the program, the first of `arguments`, is not found along $PATH.
  Result<Handler> command(std::vector<std::string> arguments) const;
  Result<void> add(std::string topics, Handler handler, unsigned parallel);
  // A [[consume]] of the daemon's file. kInvalid names the line.
  Result<void> add(const Declared& declared, const DaemonOptions& options);

  // Takes no more jobs, and waits so long for those that run. Closing the node then hands the rest back.
  void drain(Millis patience);

 private:
  Result<Handler> action(const Declared& declared, KeyValues settings, unsigned parallel,
                         const DaemonOptions& options);

  Node& node_;
  std::atomic<unsigned> running_{0};
  std::stop_source stop_;
  std::vector<Consumer> consumers_;  // which wait for their handlers
};

}  // namespace headrace::daemon
