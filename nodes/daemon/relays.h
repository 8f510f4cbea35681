// Relays: those of a daemon for other programs' databases, each on a thread of its own.
//
// One thread. stop() comes before the end of the node.
#pragma once

#include <future>

#include "core/base/log.h"
#include "nodes/daemon/key_values.h"
#include "nodes/database/drivers.h"
#include "nodes/database/relay.h"

namespace headrace::daemon {

class Relays final {
 public:
  // A [[relay]] of the daemon's file. kInvalid names the line, and never the database's URL.
  Result<void> add(KeyValues settings);
  Result<void> start(Node& node, const Log& note);
  // False: one still waits for its database, and uses the node.
  bool stop(Millis patience);

 private:
  std::vector<std::pair<database::Source, database::RelayOptions>> wanted_;
  std::stop_source stop_;
  std::vector<std::future<void>> ends_;
};

}  // namespace headrace::daemon
