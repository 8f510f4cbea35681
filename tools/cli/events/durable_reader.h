// DurableReader: receives the events of a durable registration that a daemon keeps for this client.
//
// Delivery is at least once. The daemon keeps an event until the call after the one that returned
// it. One thread uses the reader, and every function blocks.
#pragma once

#include <optional>
#include <string>

#include "core/call/event_calls.h"
#include "headrace/client.h"

namespace headrace::cli {

class DurableReader final {
 public:
  // Uses `durable`, `where`, `phase`, `every` and `sink` of the options. `claims`: as Client::on().
  DurableReader(const Client& client, std::string topic, const OnOptions& options, bool claims);

  // Acknowledges the previous event, and returns the next event if one is ready. The first call
  // makes the registration.
  Result<std::optional<ClientEvent>> next();
  // Acknowledges the previous event, and detaches. The registration goes on storing events.
  Result<void> leave();

 private:
  Result<Bytes> ask_daemon();

  const Client& client_;
  call::ReadDurable call_;
};

}  // namespace headrace::cli
