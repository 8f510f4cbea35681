// Ranges of whole pages within a mapping, and two ways to stop using the mapped file.
//
// Any thread. The caller makes sure that the ranges are mapped.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::runtime {

// Offsets from the beginning of a mapping.
struct PageRange {
  std::size_t begin = 0;
  std::size_t end = 0;

  std::size_t size() const { return end - begin; }
  auto operator<=>(const PageRange&) const = default;
};

std::size_t page_floor(std::size_t offset);
std::size_t page_ceiling(std::size_t offset);

// The pages that these ranges of bytes touch, merged and in order.
std::vector<PageRange> pages_of(std::vector<PageRange> bytes);

// Unmaps the pages of `mapped` that are not in `kept`. Both lists are in order, and each kept range
// lies within a mapped range.
void unmap_except(char* base, const std::vector<PageRange>& mapped,
                  const std::vector<PageRange>& kept);

// Replaces pages by a private copy at the same address. Other threads may read the pages meanwhile.
// Returns false, and changes nothing, if there is no memory or if `writable` changes during the copy.
// A write in the instant between that comparison and the replacement is lost.
bool make_private(char* base, const PageRange& pages, std::string_view writable = {});

// The kernel's page table of this process. It stays open, because opening costs more than a query.
class PageMap final {
 public:
  // Whether all pages of this private mapping still show the file. False if the kernel does not say,
  // and in a forked child.
  bool is_unwritten(const char* address, std::size_t size);

 private:
  const unsigned forks_ = transport::forks();
  transport::Descriptor file_;
};

}  // namespace headrace::runtime
