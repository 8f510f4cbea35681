// Tells clients why a node whose store does not open answers no call.
//
// The node answers only hellos, and does not name itself in the frame. So the client goes on waiting,
// or turns to another node, and can give the cause when its timeout ends.
#pragma once

#include <optional>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace {

// Returns the frame for the client that has sent `frame`, or nothing if `frame` has no hello.
std::optional<Bytes> refuse_hello(BytesView frame, const Error& why);

}  // namespace headrace
