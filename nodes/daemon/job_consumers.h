// JobConsumers: consumers whose handler is a command, a webhook or a mail instead of program code.
//
// A command gets the job's parameters in its environment (see command_environment.h), together with
// HEADRACE_ATTEMPT and HEADRACE_KEY, and the payload on its standard input. Its standard output is
// the result. Its standard error is the job's log, except for progress lines (command_syntax.h). To
// stop a job, the worker sends SIGTERM, and SIGKILL three seconds later or after `kill_after`.
//
// Exit code 0 is success. Code 75, a signal and the codes in `retry_on` fail the attempt, and any
// other code gives the job up. If the command cannot be started, or exits with 126 or 127, other
// workers try the job first.
//
// Called by one thread. Handlers run on the node's threads. Destroy this object before its node.
#pragma once

#include <atomic>
#include <list>
#include <optional>
#include <utility>

#include "nodes/daemon/actions/command_environment.h"
#include "nodes/daemon/command_syntax.h"
#include "nodes/daemon/daemon.h"

namespace headrace::daemon {

// Checks a [[consume]] of the daemon's file without a node. kInvalid names the line.
Result<void> check_consumer(const Declared& declared, const DaemonOptions& options);

// The path of a program, which is looked up in $PATH unless `name` has a slash. kInvalid.
Result<std::string> find_program(const std::string& name);

// How a consumer runs its command.
struct CommandOptions {
  ExitCodes retry_on{};
  bool allows_omitted = false;  // The command runs even if a value does not fit into its variable.
};

class JobConsumers final {
 public:
  using Handler = std::function<JobOutcome(RunningJob&)>;

  // The commands call `node`, unless `access` names other nodes. A leaf needs `access`.
  explicit JobConsumers(Node& node, std::optional<NodeAccess> access = {})
      : node_(node), access_(std::move(access)) {}

  // The first of `arguments` is the program's path.
  Handler command(std::vector<std::string> arguments, const CommandOptions& options) const;
  Result<void> add(std::string topics, Handler handler, const ConsumerOptions& options);
  // Makes the consumers from the daemon's file equal to `declared`, or changes nothing. An
  // unchanged consumer goes on. The running jobs of a changed or removed consumer finish as they
  // began. kInvalid names the line.
  Result<void> replace(const std::vector<Declared>& declared, const DaemonOptions& options);

  // Stops accepting jobs, and waits for the running jobs, with `patience` as the timeout. Closing
  // the node then requeues the unfinished jobs. Returns the rest of `patience`.
  Millis drain(Millis patience);

 private:
  struct Entry {
    std::optional<Declared> declared;  // Empty unless the file has this consumer now.
    bool stopped = false;
    std::shared_ptr<std::atomic<unsigned>> running;
    Consumer consumer;  // Its destructor waits for the running handlers.

    void stop();
  };

  Node& node_;
  const std::optional<NodeAccess> access_;
  std::stop_source stop_;
  std::list<Entry> entries_;
};

}  // namespace headrace::daemon
