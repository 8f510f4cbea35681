// LargeAdd: how a client sends an add that is too large for one message. The whole encoded add
// travels in pieces, like a large payload, and this message then names the pieces. The add keeps its
// call number, so it is ordered, repeated and answered like any other add of that client.
#pragma once

#include <cstdint>

#include "core/call/calls.h"

namespace headrace::call {

// kInvalid: the add exceeds the limit for a client's batch.
Result<void> check_client_batch(const AddJobs& add);

// Like encode() for a call, but passes the whole add to `cut`.
void encode_large_add(Bytes& out, std::uint64_t number, AddJobs& add, const Cut& cut);
// Reads what follows the call number. Returns nothing if a piece was lost, or if `in` has failed.
std::optional<Any> decode_large_add(wire::Reader& in, const Join& join);

}  // namespace headrace::call
