#include "nodes/shared_memory/pool_file.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "headrace/limits/shared_memory.h"

namespace headrace::runtime {
namespace {

class PoolDescriptor final {
 public:
  explicit PoolDescriptor(int number) : number_(number) {}
  ~PoolDescriptor() {
    if (number_ >= 0) ::close(number_);
  }
  PoolDescriptor(const PoolDescriptor&) = delete;
  PoolDescriptor& operator=(const PoolDescriptor&) = delete;

  int get() const { return number_; }
  int take() { return std::exchange(number_, -1); }

 private:
  int number_;
};

// The name binds a pool to its node, so that no node can offer the pool of another.
std::string pool_name(const NodeId& node, std::uint64_t token) {
  return "headrace-" + node.hex() + "-" + std::to_string(token);
}

std::string link_target(const std::string& path) {
  std::array<char, 128> target{};
  const auto size = ::readlink(path.c_str(), target.data(), target.size());
  return {target.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

std::string own_descriptor_path(int descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor);
}

// Unlike a duplicate, the new descriptor has its own locks.
int reopen_for_reading(int descriptor) {
  return ::open(own_descriptor_path(descriptor).c_str(), O_RDONLY | O_CLOEXEC);
}

// Returns the lock's type after the call, or -1 on failure.
int lock_byte(int descriptor, int command, short type, std::uint64_t offset) {
  struct flock range {};
  range.l_type = type;
  range.l_whence = SEEK_SET;
  range.l_start = static_cast<off_t>(offset);
  range.l_len = 1;
  return ::fcntl(descriptor, command, &range) == 0 ? range.l_type : -1;
}

// Some sandboxes refuse these locks. The two descriptors are separate opens of one file, and no
// block begins at `unused`.
bool locks_work(int locking, int looking, std::uint64_t unused) {
  return lock_byte(locking, F_OFD_SETLK, F_RDLCK, unused) >= 0 &&
         lock_byte(looking, F_OFD_GETLK, F_WRLCK, unused) == F_RDLCK &&
         lock_byte(locking, F_OFD_SETLK, F_UNLCK, unused) >= 0;
}

rlim_t process_limit(int resource) {
  rlimit limit{};
  return ::getrlimit(resource, &limit) == 0 ? limit.rlim_cur : 0;
}

// Returns null on failure. After mlockall(MCL_FUTURE), an accessible mapping would allocate the
// whole pool at once. A core dump would do the same.
char* map_pool(int descriptor, std::size_t size, int access) {
  void* const base = ::mmap(nullptr, size, PROT_NONE, MAP_SHARED, descriptor, 0);
  if (base == MAP_FAILED) return nullptr;
  ::munlock(base, size);
  ::madvise(base, size, MADV_DONTDUMP);
  if (::mprotect(base, size, access) == 0) return static_cast<char*>(base);
  ::munmap(base, size);
  return nullptr;
}

// A process with a limited address space needs that space for itself.
bool may_map_pools() { return process_limit(RLIMIT_AS) == RLIM_INFINITY; }

}  // namespace

// All pools of the process. The mutex is held during a fork.
struct PoolFile::Registry {
  std::mutex mutex;
  std::vector<PoolFile*> files;
  std::size_t departed = 0;
};

struct PoolFile::Block {
  Block(std::shared_ptr<PoolFile> pool, const wire::PoolBlock& where)
      : file(std::move(pool)),
        place(where),
        payload{{file->base_ + place.offset + kHeadBytes, place.size},
                file->is_reader_ ? wire::PoolBlock{} : place} {}
  ~Block() { file->release(place); }
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;

  const std::shared_ptr<PoolFile> file;
  const wire::PoolBlock place;
  const HeldPayload payload;
};

// The registry is never destroyed, because views may outlive main().
PoolFile::Registry& PoolFile::registry() {
  static auto* const all = new Registry;
  return *all;
}

// The caller holds the registry's mutex.
PoolFile::PoolFile(int descriptor, char* base, std::size_t size, bool is_reader)
    : descriptor_(descriptor), base_(base), size_(size), is_reader_(is_reader) {
  registry().files.push_back(this);
}

// Registered at start-up, because a registration would block during another thread's fork.
const int PoolFile::fork_handlers_ = ::pthread_atfork(
    [] {
      registry().mutex.lock();
      for (PoolFile* file : registry().files) file->prepare_fork();
    },
    [] {
      for (PoolFile* file : registry().files) {
        if (file->child_descriptor_ >= 0) ::close(std::exchange(file->child_descriptor_, -1));
      }
      registry().mutex.unlock();
    },
    [] {
      for (PoolFile* file : registry().files) file->continue_in_child();
      registry().mutex.unlock();
    });

PoolFile::~PoolFile() {
  std::unique_lock lock(registry().mutex);
  std::erase(registry().files, this);
  if (departed_) --registry().departed;
  unmap();
}

// Unmaps everything. A block may still count as held after a fork (see prepare_fork()).
void PoolFile::unmap() {
  private_.unmap_unused();
  unmap_except(base_, mapped_, {});
  mapped_.clear();
  base_ = nullptr;
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

// The caller holds the registry's mutex.
std::vector<PageRange> PoolFile::held_pages() const {
  std::vector<PageRange> blocks;
  blocks.reserve(holds_.size());
  for (const auto& [offset, hold] : holds_)
    blocks.push_back({offset, offset + kHeadBytes + hold.size});
  return pages_of(std::move(blocks));
}

// The caller holds the registry's mutex.
void PoolFile::unmap_unheld() {
  auto held = held_pages();
  unmap_except(base_, mapped_, held);
  mapped_ = std::move(held);
}

std::shared_ptr<PoolFile> PoolFile::create(const NodeId& self, bool sealed, std::size_t size) {
  // A file beyond the process's limit would raise SIGXFSZ.
  if (fork_handlers_ != 0 || !may_map_pools() || process_limit(RLIMIT_FSIZE) < size) return {};
  std::array<std::uint64_t, 2> random{};
  if (::getrandom(random.data(), sizeof random, GRND_NONBLOCK) != sizeof random) return {};
  const std::lock_guard lock(registry().mutex);
  PoolDescriptor file(
      ::memfd_create(pool_name(self, random[0]).c_str(), MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (file.get() < 0 || ::fchmod(file.get(), S_IRUSR) != 0 ||
      ::ftruncate(file.get(), static_cast<off_t>(size)) != 0 ||
      lock_byte(file.get(), F_OFD_GETLK, F_WRLCK, 0) != F_UNLCK) {
    return {};
  }
  char* const base = map_pool(file.get(), size, PROT_READ | PROT_WRITE);
  if (base == nullptr) return {};
  const int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL | (sealed ? F_SEAL_FUTURE_WRITE : 0);
  if (::fcntl(file.get(), F_ADD_SEALS, seals) != 0) {
    ::munmap(base, size);
    return {};
  }
  std::shared_ptr<PoolFile> pool(new PoolFile(file.take(), base, size, false));
  pool->offer_ = {static_cast<std::uint32_t>(::getpid()),
                  static_cast<std::uint32_t>(pool->descriptor_), random[0]};
  pool->last_stamp_ = random[1] >> 1;  // No payload imitates a stamp that cannot be guessed.
  return pool;
}

std::shared_ptr<PoolFile> PoolFile::open(const NodeId& publisher, const wire::PoolOffer& offer) {
  const auto process = "/proc/" + std::to_string(offer.process);
  const auto path = process + "/fd/" + std::to_string(offer.descriptor);
  const auto name = "/memfd:" + pool_name(publisher, offer.token) + " (deleted)";
  // The offer may point at any file of this machine, and opening a device has effects. So the name
  // is checked first, and again on a descriptor that only pins the file.
  if (fork_handlers_ != 0 || !may_map_pools() || link_target(path) != name) return {};
  // Another network namespace counts as another machine.
  if (link_target(process + "/ns/net") != link_target("/proc/self/ns/net")) return {};
  const std::lock_guard lock(registry().mutex);
  const PoolDescriptor pinned(::open(path.c_str(), O_PATH | O_CLOEXEC));
  struct stat status {};
  if (pinned.get() < 0 || link_target(own_descriptor_path(pinned.get())) != name ||
      ::fstat(pinned.get(), &status) != 0 || !S_ISREG(status.st_mode) ||
      status.st_uid != ::geteuid()) {
    return {};
  }
  // A mapping keeps the locks of its descriptor alive, also in a child. So the locks get another.
  const PoolDescriptor mapped(reopen_for_reading(pinned.get()));
  PoolDescriptor locked(reopen_for_reading(pinned.get()));
  const int seals = ::fcntl(mapped.get(), F_GET_SEALS);
  if (locked.get() < 0 || seals < 0 || (seals & F_SEAL_SHRINK) == 0 ||
      ::fstat(mapped.get(), &status) != 0) {
    return {};
  }
  const auto size = static_cast<std::size_t>(status.st_size);
  if (size < kHeadBytes || size > limits::kSharedPoolBytes) return {};
  if (!locks_work(locked.get(), mapped.get(), size)) return {};
  char* const base = map_pool(mapped.get(), size, PROT_READ);
  if (base == nullptr) return {};
  return std::shared_ptr<PoolFile>(new PoolFile(locked.take(), base, size, true));
}

bool PoolFile::contains(const char* address) const {
  return std::greater_equal<>()(address, base_) && std::less<>()(address, base_ + size_);
}

bool PoolFile::reserve_memory(std::size_t offset, std::size_t size) {
  if (::fallocate(descriptor_, 0, static_cast<off_t>(offset), static_cast<off_t>(size)) != 0) {
    return false;
  }
#ifdef MADV_POPULATE_WRITE
  ::madvise(base_ + offset, size, MADV_POPULATE_WRITE);  // Saves a fault for each page.
#endif
  return true;
}

bool PoolFile::release_memory(std::size_t offset, std::size_t size) {
  return ::fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                     static_cast<off_t>(offset), static_cast<off_t>(size)) == 0;
}

PayloadCopy PoolFile::begin_block(std::size_t offset, std::size_t size) {
  const std::lock_guard lock(registry().mutex);
  const wire::PoolBlock block{offset, size, ++last_stamp_};
  std::memcpy(base_ + offset, &block.stamp, sizeof block.stamp);
  return add_hold(block);
}

bool PoolFile::reclaim(std::size_t offset) {
  if (const std::lock_guard lock(registry().mutex); holds_.contains(offset)) return false;
  // The exchange is a full barrier, so the stamp is gone before the kernel looks for locks.
  std::atomic_ref(*reinterpret_cast<std::uint64_t*>(base_ + offset)).exchange(0);
  return lock_byte(descriptor_, F_OFD_GETLK, F_WRLCK, offset) == F_UNLCK;
}

PayloadCopy PoolFile::hold(const wire::PoolBlock& block) {
  const auto room = size_ - kHeadBytes;
  if (block.stamp == 0 || block.offset > room || block.size > room - block.offset) return {};
  std::unique_lock lock(registry().mutex);
  if (!holds_.contains(block.offset) &&
      lock_byte(descriptor_, F_OFD_SETLK, F_RDLCK, block.offset) < 0) {
    lock.unlock();
    return copy_unlocked(block);
  }
  const bool holds_too_much =
      held_bytes_ >= size_ / (limits::kSharedPoolBytes / limits::kSharedKeptBytes) ||
      holds_.size() >= limits::kSharedKeptPayloads ||
      registry().departed >= limits::kSharedDepartedPools;
  auto held = add_hold(block);
  lock.unlock();
  if (!has_stamp(block)) return {};
  return holds_too_much ? copy_to_heap(held->bytes) : held;
}

// The page of an outdated block may be gone. Reading it through the mapping would allocate it.
bool PoolFile::has_stamp(const wire::PoolBlock& block) const {
  std::uint64_t stamp = 0;
  return ::pread(descriptor_, &stamp, sizeof stamp, static_cast<off_t>(block.offset)) >= 0 &&
         stamp == block.stamp;
}

// For a lock that the kernel has refused. The publisher erases the stamp before it reuses a block,
// so the copy is good if the stamp is still there afterwards.
PayloadCopy PoolFile::copy_unlocked(const wire::PoolBlock& block) const {
  if (!has_stamp(block)) return {};
  auto copy = copy_to_heap({base_ + block.offset + kHeadBytes, block.size});
  return has_stamp(block) ? copy : nullptr;
}

// A reader cannot free single pages of the file, and the publisher may have been killed.
void PoolFile::set_departed() {
  std::unique_lock lock(registry().mutex);
  auto unneeded = private_.detach();
  lock.unlock();
  unneeded.clear();
  lock.lock();
  if (std::exchange(departed_, true)) return;
  ++registry().departed;
  if (descriptor_ < 0) return;
  unmap_unheld();
  if (private_.has_blocks()) return;  // The descriptor holds their locks.
  const auto moves = [this](const PageRange& pages) { return make_private(base_, pages); };
  if (std::ranges::all_of(mapped_, moves)) ::close(std::exchange(descriptor_, -1));
}

std::optional<PayloadView> PoolFile::private_view(const PayloadView& view) {
  const BytesView bytes = view.bytes();
  if (bytes.size() < limits::kSharedPayloadBytes) return std::nullopt;
  std::unique_lock lock(registry().mutex);
  // A departed pool has unmapped some of its range, and other memory may be there now.
  const auto found = std::ranges::find_if(registry().files, [&](const PoolFile* file) {
    return !file->departed_ && file->descriptor_ >= 0 && file->contains(bytes.data());
  });
  if (found == registry().files.end()) return std::nullopt;
  const auto file = (*found)->shared_from_this();  // `view` keeps it alive.
  const auto offset = static_cast<std::size_t>(bytes.data() - file->base_);
  const PageRange pages{page_floor(offset), page_ceiling(offset + bytes.size())};
  char* const address = file->private_.take(file->descriptor_, pages, view);
  lock.unlock();
  if (address == nullptr) return std::nullopt;
  const std::shared_ptr<char> mapping(address, [file](char* given_up) {
    std::unique_lock held(registry().mutex);
    const PayloadView block = file->private_.give_back(given_up);
    held.unlock();
  });
  return PayloadView({address + (offset - pages.begin), bytes.size()}, mapping);
}

// The caller holds the registry's mutex.
PayloadCopy PoolFile::add_hold(const wire::PoolBlock& block) {
  Hold& hold = holds_[block.offset];
  ++hold.count;
  hold.size = std::max<std::size_t>(hold.size, block.size);
  held_bytes_ += block.size;
  const auto held = std::make_shared<const Block>(shared_from_this(), block);
  return {held, &held->payload};
}

void PoolFile::release(const wire::PoolBlock& block) {
  const std::lock_guard lock(registry().mutex);
  held_bytes_ -= block.size;
  const auto at = holds_.find(block.offset);
  if (--at->second.count > 0) return;
  holds_.erase(at);
  if (is_reader_ && descriptor_ >= 0) lock_byte(descriptor_, F_OFD_SETLK, F_UNLCK, block.offset);
  if (departed_) unmap_unheld();
}

// The locks must exist before the parent continues, because the parent may release its own at once.
void PoolFile::prepare_fork() {
  if (holds_.empty() || descriptor_ < 0) return;
  PoolDescriptor own(reopen_for_reading(descriptor_));
  bool locked = own.get() >= 0;
  for (const auto& [offset, hold] : holds_) {
    locked = locked && lock_byte(own.get(), F_OFD_SETLK, F_RDLCK, offset) >= 0;
  }
  if (locked) {
    child_descriptor_ = own.take();
    return;
  }
  // The two processes have to share their locks, so neither may ever release these blocks.
  for (auto& [offset, hold] : holds_) ++hold.count;
}

void PoolFile::continue_in_child() {
  if (holds_.empty()) return unmap();
  if (child_descriptor_ < 0) return;
  ::close(std::exchange(descriptor_, std::exchange(child_descriptor_, -1)));
  is_reader_ = true;
}

}  // namespace headrace::runtime
