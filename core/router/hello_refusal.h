// Refuses a client's hello, at a node whose store does not open or that has another protocol version.
// Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace {

// The start of call::Hello, which is the same in every protocol version.
struct ClientHello {
  std::uint64_t call = 0;
  std::string user{};
};

// Returns nothing for any other message.
std::optional<ClientHello> read_client_hello(BytesView message);
// The message that answers the hello with number `call`.
Bytes hello_refusal(std::uint64_t call, const Error& why);

// Returns the frame for the client that has sent `frame`, or nothing if `frame` has no hello. The
// node does not name itself in that frame. So the client goes on waiting, or turns to another node,
// and can give the cause when its timeout ends.
std::optional<Bytes> refuse_hello(BytesView frame, const Error& why);

}  // namespace headrace
