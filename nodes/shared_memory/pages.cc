#include "nodes/shared_memory/pages.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace headrace::runtime {
namespace {

std::size_t page_bytes() { return static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)); }

}  // namespace

std::size_t page_floor(std::size_t offset) { return offset - offset % page_bytes(); }
std::size_t page_ceiling(std::size_t offset) { return page_floor(offset + page_bytes() - 1); }

std::vector<PageRange> pages_of(std::vector<PageRange> bytes) {
  std::ranges::sort(bytes, {}, &PageRange::begin);
  std::vector<PageRange> pages;
  for (const auto& [begin, end] : bytes) {
    if (pages.empty() || pages.back().end < page_floor(begin)) pages.push_back({page_floor(begin)});
    pages.back().end = std::max(pages.back().end, page_ceiling(end));
  }
  return pages;
}

void unmap_except(char* base, const std::vector<PageRange>& mapped,
                  const std::vector<PageRange>& kept) {
  auto next = kept.begin();
  for (const PageRange& range : mapped) {
    auto from = range.begin;
    for (; next != kept.end() && next->begin < range.end; from = next++->end) {
      if (from < next->begin) ::munmap(base + from, next->begin - from);
    }
    if (from < range.end) ::munmap(base + from, range.end - from);
  }
}

// mremap() exchanges the pages in one step, so a reader sees the same bytes throughout.
bool make_private(char* base, const PageRange& pages, std::string_view writable) {
  char* const place = base + pages.begin;
  const auto size = pages.size();
  void* const copy = ::mmap(nullptr, size, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
  if (copy == MAP_FAILED) return false;
  std::memcpy(copy, place, size);
  const auto* const copied = static_cast<const char*>(copy);
  if ((writable.empty() ||
       writable == std::string_view(copied + (writable.data() - place), writable.size())) &&
      ::mremap(copy, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, place) != MAP_FAILED) {
    return true;
  }
  ::munmap(copy, size);
  return false;
}

// See the kernel's Documentation/admin-guide/mm/pagemap.rst.
bool PageMap::is_unwritten(const char* address, std::size_t size) {
  if (forks_ != transport::forks()) return false;
  constexpr std::uint64_t kPresentOrSwapped = 3ULL << 62, kOfFile = 1ULL << 61;
  std::vector<std::uint64_t> entries(size / page_bytes());
  const auto first = reinterpret_cast<std::uintptr_t>(address) / page_bytes();
  const auto bytes = static_cast<ssize_t>(entries.size() * sizeof entries[0]);
  if (!file_) file_ = transport::Descriptor(::open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC));
  const auto shows_file = [](std::uint64_t entry) {
    return (entry & kPresentOrSwapped) == 0 || (entry & kOfFile) != 0;
  };
  return ::pread(file_.get(), entries.data(), bytes,
                 static_cast<off_t>(first * sizeof entries[0])) == bytes &&
         std::ranges::all_of(entries, shows_file);
}

}  // namespace headrace::runtime
