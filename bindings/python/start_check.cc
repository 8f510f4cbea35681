#include "bindings/python/start_check.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "bindings/python/errors.h"
#include "nodes/handlers/slots.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/thread.h"

namespace headrace::python {
namespace {

constexpr Millis kTickEvery{200};
constexpr Millis kAlwaysHarmless{700};
constexpr Millis kNeverHarmless{4'000};  // An owner node needs about 6 s to declare a worker dead.
constexpr Millis kReadBacklogWithin{500};  // Jobs that were sent during a pause arrive after it.
constexpr Millis kPausesMergeWithin{10'000};

// A pause belongs to the whole process. The watch writes `last_tick` last, so read it first.
std::atomic<MonoTime> last_tick{};
std::atomic<MonoTime> pause_ended{};
std::atomic<Nanos> pause_length{};

void note_tick() {
  const auto now = runtime::mono_now();
  if (const Nanos gap = now - last_tick.load(); gap > kAlwaysHarmless) {
    const bool merges = now - pause_ended.load() < gap + kPausesMergeWithin;
    pause_length = merges ? std::max(gap, pause_length.load()) : gap;
    pause_ended = now;
  }
  last_tick = now;
}

class PauseWatch final {
 public:
  PauseWatch() {
    last_tick = runtime::mono_now();
    thread_ = take(runtime::start_thread("hr-pauses", [this] {
      std::unique_lock lock(mutex_);
      while (!changed_.wait_for(lock, kTickEvery, [this] { return ends_; })) note_tick();
    }));
  }
  ~PauseWatch() {
    {
      const std::lock_guard lock(mutex_);
      ends_ = true;
    }
    changed_.notify_one();
    thread_.join();
  }
  PauseWatch(const PauseWatch&) = delete;
  PauseWatch& operator=(const PauseWatch&) = delete;

  bool is_of_this_process() const { return forks_ == forks(); }

 private:
  const unsigned forks_ = forks();
  std::mutex mutex_;
  std::condition_variable changed_;
  bool ends_ = false;  // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace

std::shared_ptr<const void> watch_pauses() {
  static std::weak_ptr<PauseWatch> shared;
  auto watch = shared.lock();
  if (watch && watch->is_of_this_process()) return watch;
  // A forked child has no such thread to wait for.
  watch.reset(new PauseWatch, [](const PauseWatch* ended) {
    if (ended->is_of_this_process()) delete ended;
  });
  shared = watch;
  return watch;
}

StartCheck::StartCheck() {
  const auto run = runtime::Absence::run();
  if (run == nullptr) return;
  arrived_ = run->job->arrived;
  harmless_pause_ = std::clamp(run->job->terms->lease / 4, kAlwaysHarmless, kNeverHarmless);
}

bool StartCheck::passes(const RunningJob& job) const {
  if (job.stop_reason() == StopReason::kLost) return false;
  const auto tick = last_tick.load();
  if (runtime::mono_now() - tick > harmless_pause_) return false;  // The watch is not awake yet.
  return pause_length.load() <= harmless_pause_ ||
         arrived_ > pause_ended.load() + kReadBacklogWithin;
}

}  // namespace headrace::python
