// DurableReaders: serves call::ReadDurable, with which `headrace sub --durable` receives durable
// events. A client has no store, so the durable registration and its inbox belong to the daemon.
//
// A reader gets the same event until it acknowledges the event. The daemon detaches from the
// registration when the reader leaves or falls silent, so the limits for an absent receiver apply.
// Only the thread that serves the daemon's calls uses this class.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/call/event_calls.h"
#include "nodes/daemon/durable_feed.h"

namespace headrace::daemon {

class DurableReaders final {
 public:
  // Returns the next event as an EventRow, or no bytes. kInUse: another reader has taken over, or
  // the name belongs to a registration with an action.
  Result<Bytes> serve(Node& node, const call::ReadDurable& call);
  void drop_silent();
  void clear() { readers_.clear(); }

 private:
  struct Reader {
    wire::RequestId id{};
    std::shared_ptr<DurableFeed> feed{};
    std::optional<ReceivedEvent> event{};  // Not yet acknowledged.
    std::uint64_t number = 0;              // Of the last call that was served.
    std::chrono::steady_clock::time_point heard{};
  };

  Result<Reader*> reader_for(Node& node, const call::ReadDurable& call);

  std::map<std::string, Reader> readers_;  // By the name of the registration.
};

}  // namespace headrace::daemon
