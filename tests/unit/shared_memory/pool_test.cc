// Pools of shared memory by themselves: reuse, bad offers and references, limits and forks.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <catch2/catch.hpp>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "headrace/limits/messages.h"
#include "nodes/shared_memory/memory_limit.h"
#include "nodes/shared_memory/node_pool.h"
#include "nodes/shared_memory/pages.h"

namespace headrace::runtime {
namespace {

constexpr std::size_t kMebibyte = 1 << 20;
const NodeId kPublisher = NodeId::from_halves(7, 1);

bool is_filled(const PayloadCopy& payload, char with) {
  return payload && payload->bytes.find_first_not_of(with) == BytesView::npos;
}

// The mappings and descriptors through which this process keeps the publisher's pool alive.
std::size_t uses_of_pool() {
  const auto name = "headrace-" + kPublisher.hex();
  std::size_t uses = 0;
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) uses += line.find(name) != std::string::npos;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
    uses += std::filesystem::read_symlink(entry, ignored).string().find(name) != std::string::npos;
  return uses;
}

std::size_t allocated_bytes(std::uint32_t descriptor) {
  struct stat status {};
  REQUIRE(::fstat(static_cast<int>(descriptor), &status) == 0);
  return static_cast<std::size_t>(status.st_blocks) * 512;
}

struct Pools {
  explicit Pools(bool sealed = false, std::size_t size = limits::kSharedPoolBytes)
      : own(kPublisher, sealed, size) {}

  PayloadCopy fill(std::size_t size, char with) {
    auto payload = own.allocate(size);
    if (payload) std::memset(const_cast<char*>(payload->bytes.data()), with, size);
    return payload;
  }
  // Writes over every block that is free.
  void churn() {
    for (int i = 0; i < 8; ++i) fill(kMebibyte, '-');
  }
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i) own.trim(now += Millis{1'000});
  }
  bool is_shared(const PayloadCopy& held, const PayloadCopy& original) {
    ++*const_cast<char*>(original->bytes.data());
    return held->bytes == original->bytes;
  }

  NodePool own;
  NodePool reader{NodeId::from_halves(7, 2), false};
  wire::PoolOffer offer = own.offer().value();
  std::unique_ptr<PeerPool> peer = reader.open(kPublisher, offer);
  MonoTime now{};
};

TEST_CASE("a block is reused only after its last reader has released it") {
  Pools pools;
  REQUIRE(pools.peer);
  auto sent = pools.fill(kMebibyte, 'a');
  const auto block = sent->block;
  auto first = pools.peer->hold(block);
  auto second = pools.peer->hold(block);
  sent.reset();
  first.reset();
  pools.churn();
  pools.pass(10);
  CHECK(is_filled(second, 'a'));
  second.reset();
  pools.pass(1);
  CHECK(pools.fill(kMebibyte, 'b')->block.offset == block.offset);
}

TEST_CASE("a reference to a block that was given up is refused, and releases no other block") {
  Pools pools;
  const auto outdated = pools.fill(kMebibyte, 'a')->block;
  pools.pass(1);
  CHECK_FALSE(pools.peer->hold(outdated));
  auto sent = pools.fill(kMebibyte, 'b');
  REQUIRE(sent->block.offset == outdated.offset);
  const auto held = pools.peer->hold(sent->block);
  sent.reset();
  CHECK_FALSE(pools.peer->hold(outdated));
  pools.churn();
  CHECK(is_filled(held, 'b'));
}

TEST_CASE("a reference outside the pool is refused") {
  constexpr std::uint64_t kEnd = limits::kSharedPoolBytes;
  Pools pools;
  const auto sent = pools.fill(100, 'a');
  const auto stamp = sent->block.stamp;
  CHECK(pools.peer->hold({0, kEnd - 64, stamp}));
  CHECK_FALSE(pools.peer->hold({0, kEnd - 63, stamp}));
  CHECK_FALSE(pools.peer->hold({0, UINT64_MAX, stamp}));
  CHECK_FALSE(pools.peer->hold({kEnd, 1, stamp}));
  CHECK_FALSE(pools.peer->hold({UINT64_MAX - 10, 100, stamp}));
  CHECK_FALSE(pools.peer->hold({kMebibyte, 100, 0}));
}

TEST_CASE("only the sealed pool of the offering node is opened") {
  Pools pools;
  CHECK_FALSE(pools.reader.open(NodeId::from_halves(7, 3), pools.offer));
  auto offer = pools.offer;
  ++offer.token;
  CHECK_FALSE(pools.reader.open(kPublisher, offer));

  const auto name = "headrace-" + kPublisher.hex() + "-" + std::to_string(offer.token);
  const int file = ::memfd_create(name.c_str(), MFD_ALLOW_SEALING);
  REQUIRE(::ftruncate(file, kMebibyte) == 0);
  offer.descriptor = static_cast<std::uint32_t>(file);
  CHECK_FALSE(pools.reader.open(kPublisher, offer));
  REQUIRE(::fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK) == 0);
  CHECK(pools.reader.open(kPublisher, offer));
  if (::geteuid() == 0) {
    REQUIRE(::fchown(file, 1, 1) == 0);
    CHECK_FALSE(pools.reader.open(kPublisher, offer));
  }
  ::close(file);
  CHECK_FALSE(pools.reader.open(kPublisher, offer));
}

TEST_CASE("a pool cannot be truncated, and the pool of a secure node cannot be written") {
  const bool sealed = GENERATE(false, true);
  Pools pools(sealed);
  const auto file = static_cast<int>(pools.offer.descriptor);
  const auto sent = pools.fill(kMebibyte, 'a');
  const auto held = pools.peer->hold(sent->block);
  CHECK(::ftruncate(file, 0) != 0);
  if (sealed) {
    CHECK(::pwrite(file, "x", 1, 100) < 0);
    CHECK(::mmap(nullptr, kMebibyte, PROT_WRITE, MAP_SHARED, file, 0) == MAP_FAILED);
  }
  CHECK(is_filled(held, 'a'));
}

TEST_CASE("a pool stays small under steady use, and gives idle memory back") {
  Pools pools;
  for (int i = 0; i < 200; ++i) pools.fill(kMebibyte / 4, 'a');
  CHECK(pools.own.reserved_bytes() <= 2 * kMebibyte);
  std::vector<PayloadCopy> burst(40);
  for (auto& payload : burst) payload = pools.fill(kMebibyte, 'b');
  CHECK(pools.own.reserved_bytes() >= 40 * kMebibyte);
  auto kept = pools.peer->hold(burst[20]->block);
  burst.clear();
  pools.pass(10);
  CHECK(pools.own.reserved_bytes() == kMebibyte + page_ceiling(1));
  CHECK(allocated_bytes(pools.offer.descriptor) == pools.own.reserved_bytes());
  CHECK(is_filled(kept, 'b'));
  kept.reset();
  pools.pass(1);
  CHECK(pools.own.reserved_bytes() == 0);
}

TEST_CASE("a closed pool keeps only the pages that somebody holds") {
  Pools pools;
  std::vector<PayloadCopy> burst(8);
  for (auto& payload : burst) payload = pools.fill(kMebibyte, 'a');
  const auto own = pools.fill(100, 'b');
  burst.clear();
  pools.own.close();
  CHECK(allocated_bytes(pools.offer.descriptor) == page_ceiling(1));
  CHECK(is_filled(own, 'b'));
}

TEST_CASE("the views of a departed publisher stay valid, and keep only their own pages") {
  Pools pools(GENERATE(false, true));
  std::vector<PayloadCopy> kept;
  for (const char with : {'a', 'b', 'c'})
    kept.push_back(pools.peer->hold(pools.fill(kMebibyte, with)->block));
  pools.churn();
  pools.own.close();
  REQUIRE(uses_of_pool() > 0);
  std::atomic<bool> done{false};
  bool whole = true;
  std::thread reader([&] {
    while (!done) whole = whole && is_filled(kept[1], 'b');
  });
  pools.peer.reset();
  done = true;
  reader.join();
  CHECK(whole);
  CHECK(uses_of_pool() == 0);
  auto* const middle = const_cast<char*>(kept[1]->bytes.data()) + kMebibyte / 2;
  kept[1].reset();
  auto* const page = middle - reinterpret_cast<std::uintptr_t>(middle) % page_ceiling(1);
  CHECK(::msync(page, 1, MS_ASYNC) != 0);  // The page is no longer mapped.
  CHECK(is_filled(kept[0], 'a'));
  CHECK(is_filled(kept[2], 'c'));
}

TEST_CASE("a pool stays within its size, of which a reader keeps a quarter") {
  Pools pools(false, 8 * kMebibyte);
  std::vector<PayloadCopy> sent, kept;
  while (auto payload = pools.fill(kMebibyte, 'a')) sent.push_back(payload);
  CHECK(sent.size() == 7);
  CHECK(allocated_bytes(pools.offer.descriptor) == 8 * kMebibyte);
  for (std::size_t i = 0; i < 3; ++i) {
    kept.push_back(pools.peer->hold(sent[i]->block));
    CHECK(pools.is_shared(kept[i], sent[i]) == (i < 2));
  }
}

TEST_CASE("the memory limit is the lowest limit of the cgroup and the cgroups above it") {
  std::string folder = std::filesystem::temp_directory_path() / "cgroups-XXXXXX";
  const std::filesystem::path root = ::mkdtemp(folder.data());
  const auto write = [&](const std::string& name, const std::string& text) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream(root / name) << text << '\n';
  };
  CHECK_FALSE(cgroup_memory_limit(root));
  write("proc/self/cgroup", "0::/a/b");
  write("sys/fs/cgroup/a/b/memory.max", "max");
  CHECK_FALSE(cgroup_memory_limit(root));
  write("sys/fs/cgroup/a/memory.max", "3000");
  CHECK(cgroup_memory_limit(root) == 3000U);
  write("sys/fs/cgroup/a/b/memory.high", "2000");
  CHECK(cgroup_memory_limit(root) == 2000U);
  write("proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/docker/1f");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "4000");
  CHECK(cgroup_memory_limit(root) == 4000U);
  std::filesystem::remove_all(root);
}

TEST_CASE("a full pool refuses, and recovers") {
  Pools pools;
  CHECK_FALSE(pools.own.allocate(limits::kSharedPoolBytes));
  CHECK(pools.own.refusals() == 1);
  CHECK(is_filled(pools.fill(kMebibyte, 'a'), 'a'));
}

TEST_CASE("a reader that holds too much gets copies") {
  const auto [size, most] = GENERATE(table<std::size_t, std::size_t>(
      {{100, limits::kSharedKeptPayloads}, {limits::kSharedKeptBytes / 16, 16}}));
  Pools pools;
  // One block that is held many times counts towards the bytes, but not towards the payloads.
  auto sent = pools.fill(size, 'a');
  std::vector<PayloadCopy> kept;
  while (kept.size() < most) {
    if (size == 100) sent = pools.fill(size, 'a');
    kept.push_back(pools.peer->hold(sent->block));
  }
  CHECK(pools.is_shared(kept.back(), sent));
  sent = pools.fill(size, 'b');
  const auto copy = pools.peer->hold(sent->block);
  CHECK(is_filled(copy, 'b'));
  CHECK_FALSE(pools.is_shared(copy, sent));
  kept.clear();
  CHECK(pools.is_shared(pools.peer->hold(sent->block), sent));
}

TEST_CASE("views outlive their publishers, but keep only a few pools alive") {
  std::vector<PayloadCopy> kept;
  for (std::size_t i = 0; i <= limits::kSharedDepartedPools; ++i) {
    Pools pools;
    const auto sent = pools.fill(100, 'a');
    kept.push_back(pools.peer->hold(sent->block));
    const auto probe = pools.fill(100, 'p');
    CHECK(pools.is_shared(pools.peer->hold(probe->block), probe) ==
          (i < limits::kSharedDepartedPools));
  }
  for (const auto& payload : kept) CHECK(is_filled(payload, 'a'));
}

TEST_CASE("a forked child keeps its blocks until it dies") {
  const bool of_reader = GENERATE(false, true);
  Pools pools;
  auto held = pools.fill(kMebibyte, 'a');
  const auto block = held->block;
  if (of_reader) held = pools.peer->hold(block);
  std::array<int, 2> go{};
  REQUIRE(::pipe(go.data()) == 0);
  const auto child = ::fork();
  if (child == 0) {
    char byte = 0;
    ::close(go[1]);
    ::_exit(::read(go[0], &byte, 1) == 0 && is_filled(held, 'a') ? 0 : 1);
  }
  held.reset();
  pools.churn();
  ::close(go[0]);
  ::close(go[1]);
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  pools.pass(1);
  CHECK(pools.fill(kMebibyte, 'b')->block.offset == block.offset);
}

TEST_CASE("a reader that races with the reuse of a block gets the whole payload or nothing") {
  constexpr std::size_t kSize = kMebibyte / 8;
  Pools pools;
  std::mutex mutex;
  wire::PoolBlock latest;
  char filling = 0;
  std::atomic<bool> done{false};
  std::thread publisher([&] {
    for (unsigned i = 0; !done; ++i) {
      const auto with = static_cast<char>(i % 100);
      const auto block = pools.fill(kSize, with)->block;
      const std::lock_guard lock(mutex);
      latest = block;
      filling = with;
    }
  });
  unsigned damaged = 0;
  for (unsigned whole = 0; whole < 500;) {
    std::unique_lock lock(mutex);
    const auto [block, with] = std::pair(latest, filling);
    lock.unlock();
    if (const auto held = pools.peer->hold(block)) ++(is_filled(held, with) ? whole : damaged);
  }
  done = true;
  publisher.join();
  CHECK(damaged == 0);
}

}  // namespace
}  // namespace headrace::runtime
