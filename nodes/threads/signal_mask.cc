#include "nodes/threads/signal_mask.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <thread>

namespace headrace::runtime {
namespace {

// Reading the main thread's mask takes about 10 us, so consecutive callbacks share one reading.
constexpr std::chrono::milliseconds kCheckEvery{10};
constexpr int kLastSignal = 64;
// A brief block lasts microseconds, unless the main thread has to wait for a processor.
constexpr std::chrono::milliseconds kLongestBriefBlock{250};
constexpr std::chrono::microseconds kRecheckAfter{100};

// The signals that the main thread blocks. The lowest bit is signal 1.
std::uint64_t look_at_main() {
  const auto path = "/proc/self/task/" + std::to_string(::getpid()) + "/status";
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return 0;
  std::array<char, 4096> text;
  const auto size = ::read(file, text.data(), text.size());
  ::close(file);
  if (size <= 0) return 0;
  const std::string_view status(text.data(), static_cast<std::size_t>(size));
  constexpr std::string_view kLabel = "\nSigBlk:\t";
  const auto at = status.find(kLabel);
  std::uint64_t signals = 0;
  if (at != status.npos) {
    std::from_chars(status.data() + at + kLabel.size(), status.data() + status.size(), signals, 16);
  }
  return signals;
}

bool are_nearly_all(std::uint64_t signals) { return std::popcount(signals) > kLastSignal * 3 / 4; }

constinit std::atomic<bool> has_lasted{false};  // The current block of all signals is not brief.

std::uint64_t blocked_by_main(std::chrono::nanoseconds fresh) {
  static constinit std::atomic<std::int64_t> looked{0};
  static constinit std::atomic<std::uint64_t> blocked{0};
  const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
  if (now - std::chrono::nanoseconds(looked.load(std::memory_order_relaxed)) >= fresh) {
    looked.store(now.count(), std::memory_order_relaxed);
    blocked.store(look_at_main(), std::memory_order_relaxed);
    if (!are_nearly_all(blocked)) has_lasted = false;
  }
  return blocked.load(std::memory_order_relaxed);
}

// A thread briefly blocks all signals whenever it starts a thread or a process. A callback must not
// copy that mask, so this function waits for the end of the block, and returns the mask after it.
// Once a block has lasted, the program evidently wants it, and no callback waits until it ends.
std::uint64_t after_brief_block() {
  for (std::chrono::nanoseconds waited{0};;) {
    const auto began = std::chrono::steady_clock::now();
    const auto blocked = blocked_by_main(has_lasted ? kCheckEvery : std::chrono::milliseconds{0});
    if (has_lasted || !are_nearly_all(blocked)) return blocked;
    if (waited >= kLongestBriefBlock) has_lasted = true;
    std::this_thread::sleep_for(kRecheckAfter);
    // A pause of the whole process says nothing about the block.
    waited +=
        std::min<std::chrono::nanoseconds>(std::chrono::steady_clock::now() - began, kCheckEvery);
  }
}

std::uint64_t bits_of(const sigset_t& mask) {
  std::uint64_t bits = 0;
  for (int signal = kLastSignal; signal > 0; --signal)
    bits = bits * 2 + (sigismember(&mask, signal) == 1 ? 1 : 0);
  return bits;
}

}  // namespace

SignalMask::Scope::~Scope() {
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  blocked_by_main(kCheckEvery * 9 / 10);  // Refresh now, and not while the next event waits.
}

sigset_t SignalMask::now() const {
  auto blocked = blocked_by_main(kCheckEvery);
  // A program that had blocked all signals before it opened the node has nothing to wait for.
  if (are_nearly_all(blocked) && !are_nearly_all(bits_of(opener_))) {
    blocked = after_brief_block();
  }
  sigset_t mask = opener_;
  for (int signal = 1; signal <= kLastSignal && blocked != 0; ++signal) {
    if ((blocked >> (signal - 1) & 1) != 0) sigaddset(&mask, signal);
  }
  return mask;
}

}  // namespace headrace::runtime
