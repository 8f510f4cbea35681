// Payloads that outlive the call that published them, and the interface through which the state
// machines use shared memory. nodes/shared_memory implements the interface.
#pragma once

#include <memory>
#include <optional>

#include "core/wire/shared_memory.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

// The pause between two attempts to create a pool, or to open the pool of another node.
inline constexpr Millis kPoolAgainAfter{1'000};

// The bytes stay valid as long as a pointer to this object exists. Any thread may drop a pointer.
struct HeldPayload {
  BytesView bytes;
  wire::PoolBlock block{};  // Set only if the payload is in this node's own pool.

  bool in_pool() const { return block.stamp != 0; }
};
using PayloadCopy = std::shared_ptr<const HeldPayload>;

PayloadCopy copy_to_heap(BytesView payload);

// The pool of another node.
class PeerPool {
 public:
  virtual ~PeerPool() = default;
  // Keeps the publisher from reusing the block. Returns null if the block is outside the pool, or
  // if the publisher has already given it up.
  virtual PayloadCopy hold(const wire::PoolBlock& block) = 0;
};

class SharedMemory {
 public:
  virtual ~SharedMemory() = default;
  // Returns nothing if this node cannot have a pool now. A repeated call is cheap.
  virtual std::optional<wire::PoolOffer> offer() = 0;
  // Returns null if the pool is not on this machine, or if this process may not use it.
  virtual std::unique_ptr<PeerPool> open(const NodeId& publisher, const wire::PoolOffer& offer) = 0;
};

}  // namespace headrace
