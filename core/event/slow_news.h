// What SlowWatch says, as the events of `$sys.slow`. They tell a node's own program who loses
// events for want of room:
//
//   $sys.slow.node          `node`, for which this one has dropped events; this one itself too,
//                           when its own registrations hold back what it publishes
//   $sys.slow.self          this node, for which `node` has dropped events
//   $sys.slow.registration  `registration` (its id) of this node, at `topic`
//
// Parameters beside: `dropped`, events since it became slow; `slow`, false once it moves again.
#pragma once

#include <string>
#include <vector>

#include "core/event/registration/registration.h"
#include "core/event/slow_watch.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"

namespace headrace {

struct SlowNews {
  std::string topic;
  Bytes params;  // encoded
};

// `what`: node or self.
SlowNews slow_news(const char* what, const SlowWatch<NodeId>::News& news);
SlowNews slow_news(const SlowWatch<RegistrationId>::News& news, const std::string& topic);

}  // namespace headrace
