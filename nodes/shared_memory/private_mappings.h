// PrivateMappings: copy-on-write mappings of one pool's blocks, for readers that may write.
//
// A new mapping costs more than reading its pages, and a publisher reuses a few blocks. So a mapping
// is kept for the next payload at its place. On Linux, it shows the file's current bytes unless it
// has been written to.
//
// The owner, a PoolFile, provides the locking.
#pragma once

#include <cstddef>
#include <map>
#include <unordered_map>
#include <vector>

#include "headrace/payload.h"
#include "nodes/shared_memory/pages.h"

namespace headrace::runtime {

class PrivateMappings final {
 public:
  // Maps pages of the pool, and keeps `block` until give_back(). Returns null on failure, and after
  // detach().
  char* take(int pool, const PageRange& pages, const PayloadView& block);
  // Returns the block, which the caller must release without its lock.
  PayloadView give_back(char* address);
  // Moves the mappings in use into private memory, and returns their blocks as give_back() does. A
  // write during that move could be lost, so a program that has ever written keeps its blocks.
  std::vector<PayloadView> detach();
  bool has_blocks() const;  // Whether a mapping in use still shows the file.
  void unmap_unused() { trim_unused(0); }

 private:
  struct Used {
    PageRange pages;
    PayloadView block;
  };
  void trim_unused(std::size_t most);

  std::unordered_map<char*, Used> used_;
  std::map<PageRange, char*> unused_;
  std::size_t unused_bytes_ = 0;
  PageMap page_map_;
  bool is_detached_ = false;
  bool has_writers_ = false;
};

}  // namespace headrace::runtime
