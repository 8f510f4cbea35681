// Cache: shares the results of calls between all open pages, so that more pages cost the nodes no
// more work. The cache computes a result only when a request asks for it.
//
// Any thread. A key must always be used with the same type and the same function. Keys that begin
// with '/' belong to the routes. Errors are cached like values. The cache holds up to
// limits::kConsoleCacheEntries results, and drops the least recently used result first.
// Results that are strings are also limited to limits::kConsoleCacheBytes, or to one larger result.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::console {

template <typename T>
struct Scanned {
  std::shared_ptr<const T> value;  // Null until the first scan has finished.
  Millis age{};                    // The time since the scan of `value` began.
};

class Cache final {
 public:
  Cache();
  ~Cache();  // Waits for the scans that are running.
  Cache(const Cache&) = delete;
  Cache& operator=(const Cache&) = delete;

  // Returns a result that is at most limits::kConsoleAnswerAge old, or else runs `compute` on this
  // thread. Meanwhile, other callers get the previous result, or wait if there is none. `compute`
  // may call get() with another key.
  template <typename T>
  Result<std::shared_ptr<const T>> get(const std::string& key, std::function<Result<T>()> compute) {
    const auto found = get_erased(key, erased(std::move(compute)));
    if (!found) return fail(found.error());
    return std::static_pointer_cast<const T>(found->value);
  }

  // For work that makes a node look at each job. `compute` runs on a thread of the cache, so it
  // must own what it captures, such as a copy of the Request. It must not call scan(). Results are
  // renewed so rarely that all scans together run for about 1% of the time. The call waits up to
  // limits::kConsoleScanWait for a new result. `fresh` discards the present result.
  template <typename T>
  Result<Scanned<T>> scan(const std::string& key, std::function<Result<T>()> compute,
                          bool fresh = false) {
    const auto found = scan_erased(key, erased(std::move(compute)), fresh);
    if (!found) return fail(found.error());
    return Scanned<T>{std::static_pointer_cast<const T>(found->value), found->age};
  }

  // No later call gets a result whose computation began before this call.
  void clear();

 private:
  struct Stored {
    std::shared_ptr<const void> value;
    std::size_t bytes = 0;
  };
  using Erased = Result<Stored>;
  using Compute = std::function<Erased()>;
  struct State;

  template <typename T>
  static Compute erased(std::function<Result<T>()> compute) {
    return [compute = std::move(compute)]() -> Erased {
      auto made = compute();
      if (!made) return fail(made.error());
      Stored stored;
      if constexpr (std::is_same_v<T, std::string>) stored.bytes = made->size();
      stored.value = std::make_shared<const T>(std::move(*made));
      return stored;
    };
  }
  Erased get_erased(const std::string& key, const Compute& compute);
  Result<Scanned<void>> scan_erased(const std::string& key, Compute compute, bool fresh);

  std::unique_ptr<State> state_;
};

}  // namespace headrace::console
