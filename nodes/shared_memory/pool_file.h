// PoolFile: one pool of shared memory as this process maps it, and the rule that makes the reuse of
// a block safe. docs/internals/events.md explains the design.
//
// The file has no name in any folder, so the kernel frees it with its last user. A block begins
// with a stamp. A reader locks the block's first byte and then checks the stamp. The publisher
// erases the stamp and then looks for locks. So either the reader sees that the block is gone, or
// the publisher sees the reader. The kernel removes the locks of a process that dies.
//
// A forked child gets locks of its own on the blocks that were held at the fork.
//
// When the publisher has departed, a reader detaches: the reader moves the pages that it holds into
// private memory at the same addresses, and closes the file.
//
// Any thread. Each held block keeps the PoolFile alive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "core/event/shared_memory.h"
#include "nodes/shared_memory/pages.h"
#include "nodes/shared_memory/private_mappings.h"

namespace headrace::runtime {

class PoolFile final : public std::enable_shared_from_this<PoolFile> {
 public:
  static constexpr std::size_t kHeadBytes = 64;  // The stamp, padded to a cache line.

  // Both return null on any failure, also if the kernel refuses the locks. With `sealed`, no other
  // process can ever write to the pool, and release_memory() has no effect.
  static std::shared_ptr<PoolFile> create(const NodeId& self, bool sealed, std::size_t size);
  static std::shared_ptr<PoolFile> open(const NodeId& publisher, const wire::PoolOffer& offer);
  ~PoolFile();
  PoolFile(const PoolFile&) = delete;
  PoolFile& operator=(const PoolFile&) = delete;

  // For the publisher.
  const wire::PoolOffer& offer() const { return offer_; }
  bool contains(const char* address) const;
  // Allocates the pages of a range, so that using them cannot raise SIGBUS. False: no memory.
  bool reserve_memory(std::size_t offset, std::size_t size);
  bool release_memory(std::size_t offset, std::size_t size);
  // Stamps a free block. The caller may write to the payload.
  PayloadCopy begin_block(std::size_t offset, std::size_t size);
  // Returns true if no process holds the block, or can hold it from now on.
  bool reclaim(std::size_t offset);

  // For a reader. See PeerPool::hold(). Returns a copy if the process already holds too much.
  PayloadCopy hold(const wire::PoolBlock& block);
  // The publisher is gone, and hold() is not called again. Copies the held blocks.
  void set_departed();

  // Returns the same bytes in pages whose changes nobody else sees. Returns nothing if `view` is in
  // no pool.
  static std::optional<PayloadView> private_view(const PayloadView& view);

 private:
  struct Registry;
  struct Block;
  struct Hold {
    std::size_t count = 0;
    std::size_t size = 0;  // Of the largest payload.
  };

  PoolFile(int descriptor, char* base, std::size_t size, bool is_reader);
  static Registry& registry();
  PayloadCopy add_hold(const wire::PoolBlock& block);
  void release(const wire::PoolBlock& block);
  bool has_stamp(const wire::PoolBlock& block) const;
  PayloadCopy copy_unlocked(const wire::PoolBlock& block) const;
  std::vector<PageRange> held_pages() const;
  void unmap_unheld();
  void prepare_fork();
  void continue_in_child();
  void unmap();

  static const int fork_handlers_;  // The result of pthread_atfork().

  // The registry's mutex guards the members that change.
  int descriptor_;  // -1 once the file is closed.
  char* base_;
  const std::size_t size_;
  std::vector<PageRange> mapped_{{0, size_}};
  bool is_reader_;  // Each held block has a lock.
  bool departed_ = false;
  int child_descriptor_ = -1;  // During a fork.
  wire::PoolOffer offer_{};
  std::uint64_t last_stamp_ = 0;
  std::unordered_map<std::uint64_t, Hold> holds_;  // By the block's offset.
  std::size_t held_bytes_ = 0;
  PrivateMappings private_;
};

}  // namespace headrace::runtime
