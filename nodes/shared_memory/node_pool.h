// NodePool: the shared memory of one node. It allocates blocks for the node's own payloads, and
// opens the pools of other nodes. The node's pool is created at its first use. After a failure,
// trim() allows another attempt each second.
//
// Any thread. allocate() may block while the kernel finds memory.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "core/event/shared_memory.h"
#include "headrace/limits/shared_memory.h"
#include "headrace/time.h"

namespace headrace::runtime {

class PoolFile;

class NodePool final : public SharedMemory {
 public:
  // See PoolFile::create() for `sealed`, and NodeOptions::shared_memory_size for `size`.
  NodePool(const NodeId& self, bool sealed, std::size_t size = 0)
      : self_(self), sealed_(sealed), size_(size) {}

  std::optional<wire::PoolOffer> offer() override;
  std::unique_ptr<PeerPool> open(const NodeId& publisher, const wire::PoolOffer& offer) override;

  // Returns a payload for the caller to fill, or null if there is no room.
  PayloadCopy allocate(std::size_t size);
  bool owns(const HeldPayload& payload);
  // Gives memory that has been idle for some seconds back to the system. Never waits for a lock.
  // Call it often, from one thread at a time.
  void trim(MonoTime now);
  // Allocates no more, and gives the free memory back. Held blocks stay valid, so the caller must
  // still hold the blocks that are on their way.
  void close();

  std::size_t reserved_bytes() const { return reserved_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t refusals() const { return refusals_.load(std::memory_order_relaxed); }

 private:
  // Memory is reserved in steps, and released in pages.
  static constexpr std::size_t kStepBytes = limits::kSharedLeastPoolBytes;
  struct Gap {
    std::size_t begin, end;
  };
  struct Step {
    std::size_t reserved = 0;   // In bytes.
    std::uint64_t used_in = 0;  // The last round of trim() in which a block was here.
  };

  bool has_file();
  void reclaim_blocks();
  bool reserve(std::size_t begin, std::size_t end);
  bool release_free_pages(std::size_t index);

  const NodeId self_;
  const bool sealed_;
  MonoTime trim_at_{};
  std::atomic<std::size_t> reserved_bytes_{0};
  std::atomic<std::uint64_t> refusals_{0};
  std::atomic<bool> has_failed_{false};  // The latest attempt to create the file.

  std::mutex mutex_;  // Guards the remaining members.
  std::shared_ptr<PoolFile> file_;
  std::size_t size_;
  bool closed_ = false;
  std::map<std::size_t, std::size_t> blocks_;  // From begin to end. They may still be held.
  std::vector<Gap> gaps_;                      // Between the blocks, in order.
  std::size_t until_reclaim_ = 0;              // Bytes that may be requested first.
  std::array<Step, limits::kSharedPoolBytes / kStepBytes> steps_{};
  std::uint64_t round_ = 0;
};

}  // namespace headrace::runtime
