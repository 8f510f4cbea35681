// The types with which a call declares what its caller wants to do, and which node serves the call.
// core/router authorizes and routes every call by these declarations.
#pragma once

#include <cstdint>

#include "core/wire/kinds.h"

namespace headrace::call {

using wire::Kind;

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
  kManageDaemon,      // Lists or changes a daemon's registrations, or reloads its file.
  kDeclareSchedules,  // Prunes schedules, or sets one from a daemon's file.
  kRegisterDurable,
  kHandOver,
  kExchangeOutcomes,  // Owners pass on the outcomes of a workflow's parts, IDs and unique keys.
};

// Who serves a call. If the call has a function `addressee()` that returns another node's ID, the
// call is forwarded to that node.
enum class Server : std::uint8_t {
  kNode,      // The node itself, with or without a store.
  kOwner,     // The node's own store, or else the owner that the node has chosen.
  kAnyStore,  // The same, but any store will do while that owner cannot answer.
};

}  // namespace headrace::call
