// The terms in which a call says what its caller wants to do. core/router/authorize.h decides
// who may do it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/wire/kinds.h"

namespace headrace::call {

using wire::Kind;

// The numbers travel in an Identity, so append only.
enum class Action : std::uint8_t {
  kConnect,
  kRead,    // Lists members, jobs, queues, schedules, settings or durable events.
  kGetJob,  // Reads or awaits one job whose ID the caller knows.
  kAddJobs,
  kTransact,      // Commits durable events and jobs together.
  kPublishLocal,  // The same, with an event for the publisher's own program only.
  kPublish,       // Publishes a best-effort event or a request through the node.
  kSubscribe,
  kManage,            // Changes jobs, queues, schedules, settings or durable events.
  kManageDaemon,      // Lists or changes the registrations that a daemon stores.
  kDeclareSchedules,  // Sets or prunes schedules on behalf of a running program or its file.
  kRegisterDurable,
  kHandOver,
};

// The topics or patterns that a call names. An empty string stands for all topics.
using Topics = std::vector<std::string>;

}  // namespace headrace::call
