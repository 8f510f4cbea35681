// Relays: a daemon's relays for the outbox tables of other programs, each on its own thread. Called
// by one thread. Call stop() before the node is destroyed.
#pragma once

#include <future>

#include "core/base/log.h"
#include "nodes/daemon/key_values.h"
#include "nodes/database/drivers.h"
#include "nodes/database/relay.h"

namespace headrace::daemon {

class Relays final {
 public:
  // Adds a [[relay]] of the daemon's file. kInvalid names the line, and never the database's URL.
  Result<void> add(KeyValues settings);
  Result<void> start(Node& node, const Log& note);
  // Returns false if a relay still waits for its database, and so uses the node, after the timeout.
  bool stop(Millis patience);

 private:
  std::vector<std::pair<database::Source, database::RelayOptions>> wanted_;
  std::stop_source stop_;
  std::vector<std::future<void>> ends_;
};

}  // namespace headrace::daemon
