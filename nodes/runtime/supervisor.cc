#include "nodes/runtime/supervisor.h"

#include <sys/socket.h>
#include <unistd.h>

#include <csignal>

namespace headrace::runtime {

void Supervisor::report(const job::Overrun& overrun) const {
  const auto line = "time_limit " + overrun.job.hex() + ' ' + overrun.topic + '\n';
  ::send(socket, line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void kill_own_process() { ::kill(::getpgrp() == ::getpid() ? 0 : ::getpid(), SIGKILL); }

}  // namespace headrace::runtime
