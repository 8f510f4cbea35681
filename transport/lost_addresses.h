// When the machine loses an address, through a new DHCP lease or a removed interface, the kernel
// keeps the connections from that address open, although they no longer carry anything.
#pragma once

#include <string>
#include <vector>

#include "transport/endpoint.h"

namespace headrace::transport {

// Shuts down this process's TCP connections from the numeric addresses `lost` to any of `dialled`.
// libzmq then redials from a remaining address, and sends its queued frames over that connection.
void end_connections(const std::vector<std::string>& lost, const std::vector<Endpoint>& dialled);

}  // namespace headrace::transport
