// Caller: who made a call and waits for its answer.
#pragma once

#include <cstdint>

#include "core/router/caller_identity.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/limits/fields.h"

namespace headrace {

// Names a call here.
using Ticket = std::uint64_t;

struct Caller {
  enum class Kind : std::uint8_t { kProgram, kClient, kNode };

  Kind kind = Kind::kProgram;
  std::uint64_t call = 0;  // the caller's own number
  NodeId node{};
  Bytes client{};        // routing id
  Incarnation life = 0;  // of the node: its next life numbers its calls anew
  std::uint64_t result_bytes = limits::kResultInRow;  // the largest result of a job that it takes
  // Of the client or node that made the call, also if another node has forwarded it. Null: not
  // verified, or the call is from this node's own program.
  IdentityPtr identity{};
  bool leaf = false;  // The node is a leaf of this store.
  bool has_fixed_deadline = false;

  // Whether a result above `result_bytes` stays unread. No caller has such a low limit of its own.
  bool skips_large_result() const { return result_bytes < limits::kResultInRow; }
  std::uint64_t result_bytes_to_read() const {
    return skips_large_result() ? result_bytes : limits::kResultBytes;
  }
  bool operator==(const Caller&) const = default;
  // The same for all calls that are numbered together.
  Bytes source() const {
    if (kind == Kind::kClient) return client;
    Bytes bytes(node.raw());
    return bytes.append(reinterpret_cast<const char*>(&life), sizeof life);
  }
};

}  // namespace headrace
