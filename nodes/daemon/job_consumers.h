// JobConsumers: consumers whose handlers are no program's own code, but a command, a webhook or a mail.
//
// A command gets the job's parameters in its environment (command_environment.h, and HEADRACE_ATTEMPT, HEADRACE_KEY) and
// the payload on its standard input. What it prints is the result, and its standard error the job's log, except for
// lines that report progress (command_syntax.h). When the job is to stop it gets SIGTERM, and SIGKILL three seconds later.
//
// Exit code 0 is success. Code 75, a signal and the codes in `retry_on` fail the attempt, and any other code gives the
// job up. If the command cannot be started, or exits with 126 or 127, other workers try the job first.
//
// One thread, and the node's for the handlers. Ends before its node does.
#pragma once

#include <atomic>
#include <list>

#include "nodes/daemon/command_syntax.h"
#include "nodes/daemon/daemon.h"

namespace headrace::daemon {

// Checks a [[consume]] of the daemon's file without a node. kInvalid names the line.
Result<void> check_consumer(const Declared& declared, const DaemonOptions& options);

// The path of a program, which is looked up in $PATH unless `name` has a slash. kInvalid.
Result<std::string> find_program(const std::string& name);

class JobConsumers final {
 public:
  using Handler = std::function<JobOutcome(RunningJob&)>;

  explicit JobConsumers(Node& node) : node_(node) {}

  // The first of `arguments` is the program's path.
  Handler command(std::vector<std::string> arguments, const ExitCodes& retry_on) const;
  Result<void> add(std::string topics, Handler handler, const ConsumerOptions& options);
  // Makes the consumers from the daemon's file equal to `declared`, or changes nothing. An
  // unchanged consumer goes on. The running jobs of a changed or removed consumer finish as they
  // began. kInvalid names the line.
  Result<void> replace(const std::vector<Declared>& declared, const DaemonOptions& options);

  // Takes no more jobs, and waits so long for those that run. Closing the node then hands the rest back.
  void drain(Millis patience);

 private:
  struct Entry {
    std::optional<Declared> declared;  // Empty unless the file has this consumer now.
    bool stopped = false;
    std::shared_ptr<std::atomic<unsigned>> running;
    Consumer consumer;  // which waits for its handlers

    void stop();
  };

  Node& node_;
  std::stop_source stop_;
  std::list<Entry> entries_;
};

}  // namespace headrace::daemon
