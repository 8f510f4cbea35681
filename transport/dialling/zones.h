// Zones: over which interface a link-local address is reached from here.
//
// In fe80::1%eth0 the interface is one of the machine that says so; here the same link may have
// another name. So what counts is over which interface a connection from that address came. Until
// there is one, the interface that is named is tried if there is one of that name here, else the
// only one that could be meant.
//
// Owned and called by one thread; nothing blocks. Limit: limits::kMembers addresses; of further
// ones nothing is learned.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "headrace/error.h"
#include "transport/endpoint.h"

namespace headrace::transport {

class Zones final {
 public:
  // A connection came from there, a numeric address. True if that is news of a link-local one.
  bool saw(std::string_view source);
  // What to dial from here for an endpoint that may have been told by another machine.
  Endpoint here(const Endpoint& told) const;

 private:
  std::map<std::string, std::string, std::less<>> seen_;  // interfaces, by address
};

// For an endpoint that was given here: kInvalid for a link-local address without interface, or with
// one that this machine does not have.
Result<void> check_zone(const Endpoint& given);

}  // namespace headrace::transport
