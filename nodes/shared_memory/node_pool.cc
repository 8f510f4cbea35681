#include "nodes/shared_memory/node_pool.h"

#include <algorithm>
#include <utility>

#include "nodes/shared_memory/memory_limit.h"
#include "nodes/shared_memory/pages.h"
#include "nodes/shared_memory/pool_file.h"

namespace headrace::runtime {
namespace {

// Finding the free blocks costs a system call for each block. So the pool searches only after
// requests for half of the bytes that were in use at the last search, within these bounds.
constexpr std::size_t kReclaimAfterLeast = 1 << 20;
constexpr std::size_t kReclaimAfterMost = 32 << 20;

constexpr Millis kTrimPeriod{1'000};
constexpr std::uint64_t kIdleRounds = 3;
constexpr std::size_t kStepsPerTrim = 32;  // These take the node's loop some milliseconds.

// A container may have several nodes, and needs most of its memory for other purposes.
constexpr std::uint64_t kShareOfMemoryLimit = 8;

std::size_t default_pool_size() {
  return static_cast<std::size_t>(
      std::clamp<std::uint64_t>(cgroup_memory_limit().value_or(UINT64_MAX) / kShareOfMemoryLimit,
                                limits::kSharedLeastPoolBytes, limits::kSharedPoolBytes));
}

class MappedPeerPool final : public PeerPool {
 public:
  explicit MappedPeerPool(std::shared_ptr<PoolFile> file) : file_(std::move(file)) {}
  ~MappedPeerPool() override { file_->set_departed(); }

  PayloadCopy hold(const wire::PoolBlock& block) override { return file_->hold(block); }

 private:
  const std::shared_ptr<PoolFile> file_;
};

}  // namespace

bool NodePool::has_file() {
  if (file_ || closed_ || has_failed_) return file_ != nullptr;
  const auto size = (size_ != 0 ? size_ : default_pool_size()) / kStepBytes * kStepBytes;
  file_ = PoolFile::create(self_, sealed_, size);
  has_failed_ = !file_;
  if (file_) size_ = size;
  return file_ != nullptr;
}

std::optional<wire::PoolOffer> NodePool::offer() {
  const std::lock_guard lock(mutex_);
  if (!has_file()) return {};
  return file_->offer();
}

std::unique_ptr<PeerPool> NodePool::open(const NodeId& publisher, const wire::PoolOffer& offer) {
  auto file = PoolFile::open(publisher, offer);
  if (!file) return {};
  return std::make_unique<MappedPeerPool>(std::move(file));
}

// The lowest gap that fits is the most likely to have memory, and to be in the CPU's cache.
PayloadCopy NodePool::allocate(std::size_t size) {
  constexpr auto kHead = PoolFile::kHeadBytes;
  const auto needed = kHead + (size + kHead - 1) / kHead * kHead;
  const std::lock_guard lock(mutex_);
  if (!has_file()) return {};
  if (needed > until_reclaim_) reclaim_blocks();
  until_reclaim_ -= std::min(needed, until_reclaim_);
  const auto gap = std::find_if(gaps_.begin(), gaps_.end(),
                                [&](const Gap& one) { return one.end - one.begin >= needed; });
  if (gap == gaps_.end() || !reserve(gap->begin, gap->begin + needed)) {
    refusals_.fetch_add(1, std::memory_order_relaxed);
    return {};
  }
  const auto begin = std::exchange(gap->begin, gap->begin + needed);
  blocks_.emplace(begin, begin + needed);
  return file_->begin_block(begin, size);
}

bool NodePool::reserve(std::size_t begin, std::size_t end) {
  for (auto index = begin / kStepBytes; index * kStepBytes < end; ++index) {
    Step& step = steps_[index];
    step.used_in = round_;
    if (step.reserved == kStepBytes) continue;
    if (!file_->reserve_memory(index * kStepBytes, kStepBytes)) return false;
    reserved_bytes_ += kStepBytes - std::exchange(step.reserved, kStepBytes);
  }
  return true;
}

// Releases the pages of a step that lie in gaps. Returns whether that has freed memory.
bool NodePool::release_free_pages(std::size_t index) {
  Step& step = steps_[index];
  if (step.reserved == 0) return false;
  const auto first = index * kStepBytes, last = first + kStepBytes;
  std::vector<Gap> free;
  std::size_t in_use = kStepBytes;
  for (auto gap = std::ranges::upper_bound(gaps_, first, {}, &Gap::end);
       gap != gaps_.end() && gap->begin < last; ++gap) {
    const Gap pages{page_ceiling(std::max(gap->begin, first)),
                    page_floor(std::min(gap->end, last))};
    if (pages.begin >= pages.end) continue;
    free.push_back(pages);
    in_use -= pages.end - pages.begin;
  }
  if (in_use >= step.reserved) return false;
  // A step that has lost any page must be reserved again, so a later failure changes nothing here.
  bool released = false;
  for (const auto& [begin, end] : free) released |= file_->release_memory(begin, end - begin);
  if (released) reserved_bytes_ -= std::exchange(step.reserved, in_use) - in_use;
  return released;
}

void NodePool::reclaim_blocks() {
  std::erase_if(blocks_, [this](const auto& block) { return file_->reclaim(block.first); });
  gaps_.clear();
  std::size_t in_use = 0, free_from = 0;
  for (const auto& [begin, end] : blocks_) {
    if (begin > free_from) gaps_.push_back({free_from, begin});
    free_from = end;
    in_use += end - begin;
  }
  gaps_.push_back({free_from, size_});
  until_reclaim_ =
      std::min(std::clamp(in_use / 2, kReclaimAfterLeast, kReclaimAfterMost), size_ / 4);
}

bool NodePool::owns(const HeldPayload& payload) {
  const std::lock_guard lock(mutex_);
  return file_ && file_->contains(payload.bytes.data());
}

void NodePool::trim(MonoTime now) {
  if (now < trim_at_) return;
  if (has_failed_.load(std::memory_order_relaxed)) {
    trim_at_ = now + kPoolAgainAfter;
    has_failed_ = false;
    return;
  }
  if (sealed_ || reserved_bytes() == 0) return;
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock || !file_) return;
  trim_at_ = now + kTrimPeriod;
  ++round_;
  reclaim_blocks();
  std::size_t released = 0;
  for (std::size_t index = 0; index < steps_.size() && released < kStepsPerTrim; ++index) {
    if (round_ - steps_[index].used_in > kIdleRounds && release_free_pages(index)) ++released;
  }
}

// Views of this process, and forked children, may keep the file alive for long.
void NodePool::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  if (file_ && !sealed_) {
    reclaim_blocks();
    for (std::size_t index = 0; index < steps_.size(); ++index) release_free_pages(index);
  }
  file_.reset();
  reserved_bytes_ = 0;
}

}  // namespace headrace::runtime
