#include "nodes/shared_memory/private_mappings.h"

#include <fcntl.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "headrace/limits/shared_memory.h"
#include "transport/system/tcp.h"

namespace headrace::runtime {
namespace {

// A mapping would keep the locks of `pool` alive, so the mapping gets a descriptor of its own.
char* map_privately(int pool, const PageRange& pages) {
  const auto path = "/proc/self/fd/" + std::to_string(pool);
  const transport::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  void* const address = ::mmap(nullptr, pages.size(), PROT_READ | PROT_WRITE, MAP_PRIVATE,
                               file.get(), static_cast<off_t>(pages.begin));
  return address == MAP_FAILED ? nullptr : static_cast<char*>(address);
}

}  // namespace

char* PrivateMappings::take(int pool, const PageRange& pages, const PayloadView& block) {
  if (is_detached_) return nullptr;
  const auto kept = unused_.extract(pages);
  if (kept) unused_bytes_ -= pages.size();
  char* const address = kept ? kept.mapped() : map_privately(pool, pages);
  if (address != nullptr) used_.emplace(address, Used{pages, block});
  return address;
}

PayloadView PrivateMappings::give_back(char* address) {
  Used used = std::move(used_.extract(address).mapped());
  const bool is_unwritten = !is_detached_ && page_map_.is_unwritten(address, used.pages.size());
  has_writers_ = has_writers_ || !is_unwritten;
  if (is_unwritten && !unused_.contains(used.pages)) {
    trim_unused(limits::kSharedKeptPayloads - 1);
    unused_.emplace(used.pages, address);
    unused_bytes_ += used.pages.size();
  } else {
    ::munmap(address, used.pages.size());
  }
  return std::move(used.block);
}

std::vector<PayloadView> PrivateMappings::detach() {
  is_detached_ = true;
  unmap_unused();
  std::vector<PayloadView> blocks;
  for (const auto& [address, used] : used_)
    has_writers_ = has_writers_ || !page_map_.is_unwritten(address, used.pages.size());
  if (has_writers_) return blocks;
  for (auto& [address, used] : used_) {
    const BytesView payload = used.block.bytes();
    const auto place = reinterpret_cast<std::uintptr_t>(payload.data());
    if (make_private(address, {0, used.pages.size()},
                     {address + (place - page_floor(place)), payload.size()}))
      blocks.push_back(std::exchange(used.block, {}));
  }
  return blocks;
}

bool PrivateMappings::has_blocks() const {
  return std::ranges::any_of(used_,
                             [](const auto& one) { return !one.second.block.bytes().empty(); });
}

// A publisher prefers low addresses, so the highest go first.
void PrivateMappings::trim_unused(std::size_t most) {
  while (unused_.size() > most || unused_bytes_ > limits::kSharedKeptBytes) {
    const auto last = unused_.extract(std::prev(unused_.end()));
    unused_bytes_ -= last.key().size();
    ::munmap(last.mapped(), last.key().size());
  }
}

}  // namespace headrace::runtime
