#include "tools/console/cache.h"

#include <algorithm>
#include <condition_variable>
#include <map>
#include <optional>
#include <thread>
#include <vector>

#include "headrace/limits/console.h"
#include "tools/console/guarded.h"
#include "transport/system/mutex.h"
#include "transport/system/thread.h"

namespace headrace::console {
namespace {

using CacheClock = std::chrono::steady_clock;

// An open page asks more often than this. An older request no longer counts as interest.
constexpr Millis kInterestTime{5'000};
constexpr Millis kUnusedEntryTime{60'000};
constexpr Millis kLongestPauseAfterError{10'000};

}  // namespace

struct Cache::State {
  // The mutex guards all entries. An entry that has left the map still serves its waiting callers.
  struct Entry {
    std::optional<Erased> result;
    CacheClock::time_point began, finished;  // Of the computation of `result`.
    CacheClock::time_point asked, queued;
    // The shorter of the last two computations. A frozen node can make one scan slow.
    CacheClock::duration cost{};
    bool is_scan = false;
    bool busy = false;  // A computation is queued or running.
    Compute waiting;    // A scan that no thread has taken yet.

    std::size_t bytes() const { return result && *result ? (*result)->bytes : 0; }
  };

  transport::Mutex mutex;
  std::condition_variable finished, queued;
  std::map<std::string, std::shared_ptr<Entry>> entries HEADRACE_GUARDED_BY(mutex);
  bool stopping HEADRACE_GUARDED_BY(mutex) = false;
  std::vector<std::thread> threads;  // They start with the first scan, with the mutex held.

  std::shared_ptr<Entry> entry_for(const std::string& key) HEADRACE_REQUIRES(mutex) {
    const auto now = CacheClock::now();
    if (!entries.contains(key)) {
      std::erase_if(entries, [now](const auto& one) {
        return !one.second->busy && now - one.second->asked > kUnusedEntryTime;
      });
      const auto asked = [](const auto& one) { return one.second->asked; };
      if (entries.size() >= limits::kConsoleCacheEntries)
        entries.erase(std::ranges::min_element(entries, {}, asked));
      entries.emplace(key, std::make_shared<Entry>());
    }
    auto entry = entries.at(key);
    entry->asked = now;
    return entry;
  }

  // The largest results go first, so that a few large answers do not make all scans run again.
  void make_room_for(const Entry& kept) HEADRACE_REQUIRES(mutex) {
    const auto spare_bytes = [&kept](const auto& one) {
      return one.second.get() == &kept ? 0 : one.second->bytes();
    };
    std::size_t spare = 0;
    for (const auto& one : entries) spare += spare_bytes(one);
    while (spare > 0 && spare + kept.bytes() > limits::kConsoleCacheBytes) {
      const auto largest = std::ranges::max_element(entries, {}, spare_bytes);
      spare -= spare_bytes(*largest);
      entries.erase(largest);
    }
  }

  void store(Entry& entry, Erased result, CacheClock::time_point began) HEADRACE_REQUIRES(mutex) {
    const auto now = CacheClock::now();
    const bool is_first = entry.finished == CacheClock::time_point{};
    entry.cost = is_first ? now - began : std::min(now - began, entry.finished - entry.began);
    entry.result = std::move(result);
    entry.began = began;
    entry.finished = now;
    entry.busy = false;
    make_room_for(entry);
    finished.notify_all();
  }

  // The scans that pages currently ask for get equal parts of the time that scans may take.
  bool is_due(const Entry& scan) const HEADRACE_REQUIRES(mutex) {
    if (!scan.result) return true;
    const auto now = CacheClock::now();
    const auto wanted = std::ranges::count_if(entries, [now](const auto& one) {
      return one.second->is_scan && now - one.second->asked < kInterestTime;
    });
    const auto pause = scan.cost * limits::kConsoleScanPauseFactor * wanted;
    const auto longest = *scan.result ? limits::kConsoleLongestScanPause : kLongestPauseAfterError;
    return now - scan.finished >=
           std::clamp<CacheClock::duration>(pause, limits::kConsoleAnswerAge, longest);
  }

  // Returns the scan that has waited longest, and drops the scans that nobody wants any more.
  std::shared_ptr<Entry> next_scan() HEADRACE_REQUIRES(mutex) {
    std::shared_ptr<Entry> next;
    for (const auto& [key, entry] : entries) {
      if (!entry->waiting) continue;
      if (CacheClock::now() - entry->asked > kInterestTime) {
        entry->waiting = nullptr;
        entry->busy = false;
      } else if (!next || entry->queued < next->queued) {
        next = entry;
      }
    }
    return next;
  }

  void run_scans() {
    transport::MutexLock lock(mutex);
    while (!stopping) {
      const auto entry = next_scan();
      if (!entry) {
        queued.wait(lock.native());
        continue;
      }
      auto compute = std::exchange(entry->waiting, nullptr);
      lock.unlock();
      const auto began = CacheClock::now();
      auto result = guarded(compute);
      compute = nullptr;  // This may close a client, which takes a moment.
      lock.lock();
      store(*entry, std::move(result), began);
    }
  }

  Result<void> start_threads() HEADRACE_REQUIRES(mutex) {
    while (threads.size() < limits::kConsoleScanThreads) {
      auto thread = transport::start_thread("hr-scan", [this] { run_scans(); });
      if (!thread) return fail(thread.error());
      threads.push_back(std::move(*thread));
    }
    return {};
  }
};

Cache::Cache() : state_(std::make_unique<State>()) {}

Cache::~Cache() {
  State& state = *state_;
  transport::MutexLock lock(state.mutex);
  state.stopping = true;
  lock.unlock();
  state.queued.notify_all();
  for (std::thread& thread : state.threads) thread.join();
}

Cache::Erased Cache::get_erased(const std::string& key, const Compute& compute) {
  State& state = *state_;
  transport::MutexLock lock(state.mutex);
  const auto entry = state.entry_for(key);
  const auto began = CacheClock::now();
  const auto usable_age = entry->busy ? kInterestTime : limits::kConsoleAnswerAge;
  if (entry->result && began - entry->finished < usable_age) return *entry->result;
  if (entry->busy) {
    state.finished.wait(lock.native(), [&] { return !entry->busy; });
    return entry->result.value();
  }
  entry->busy = true;
  lock.unlock();
  auto result = guarded(compute);
  lock.lock();
  state.store(*entry, result, began);
  return result;
}

Result<Scanned<void>> Cache::scan_erased(const std::string& key, Compute compute, bool fresh) {
  State& state = *state_;
  transport::MutexLock lock(state.mutex);
  if (auto started = state.start_threads(); !started) return fail(started.error());
  const auto entry = state.entry_for(key);
  entry->is_scan = true;
  if (fresh) entry->result.reset();
  const bool starts = !entry->busy && state.is_due(*entry);
  if (starts) {
    entry->busy = true;
    entry->queued = CacheClock::now();
    entry->waiting = std::move(compute);
    state.queued.notify_one();
  }
  if (!entry->result || (starts && entry->finished - entry->began < limits::kConsoleScanWait))
    state.finished.wait_for(lock.native(), limits::kConsoleScanWait, [&] { return !entry->busy; });
  if (!entry->result) return Scanned<void>{};
  const Erased& result = *entry->result;
  if (!result) return fail(result.error());
  return Scanned<void>{result->value, std::chrono::floor<Millis>(CacheClock::now() - entry->began)};
}

void Cache::clear() {
  State& state = *state_;
  const transport::MutexLock lock(state.mutex);
  state.entries.clear();
}

}  // namespace headrace::console
