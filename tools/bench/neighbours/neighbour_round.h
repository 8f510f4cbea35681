// NeighbourRound: one round of `headrace bench neighbours` in one store. Headrace and Redis share
// this class, so that both are timed in the same way.
//
// Create the round before its processes start. One process calls add_small_jobs(), and another
// calls do_heavy_work(). Both functions block, and may throw. Call figures() after both have ended.
#pragma once

#include <array>
#include <map>
#include <string>

#include "tools/bench/neighbours/neighbours.h"

namespace headrace::bench {

struct NeighbourRow {
  const char* name;
  const char* unit;     // What the heavy work counts.
  std::uint64_t count;  // How many of that unit, before `shrink`.
  bool needs_backlog = false;
};

inline constexpr std::uint64_t kNeighbourBacklog = 500'000;
inline constexpr std::uint64_t kNeighbourBatch = 10'000;
inline constexpr std::uint64_t kNeighbourTags = 5;
inline constexpr std::uint64_t kMostSmallAdds = 1'000'000;
// The rows run in this order, and each row leaves its jobs in the store.
inline constexpr std::array<NeighbourRow, 10> kNeighbourRows{{
    {"quiet", "", 0},
    {"flood_of_adds", "jobs", kNeighbourBacklog},
    {"large_payloads", "jobs", 30},
    {"add_workflow", "parts", 100'000},
    {"count_by_tag", "counts", 2'000, true},
    {"stop_by_tag", "jobs", kNeighbourBacklog / kNeighbourTags, true},
    {"backup", "backups", 1, true},
    {"purge", "jobs", kNeighbourBacklog, true},
    {"flood_of_events", "events", 1'000'000},
    {"large_results", "jobs", 30},
}};

// By the row's name. Each function gets the row's count, and returns the count that it has done.
using HeavyWork = std::map<std::string, std::function<std::uint64_t(std::uint64_t count)>>;
// By the row's name, and then by the figure's name.
using NeighbourFigures = std::map<std::string, std::map<std::string, double>>;

class NeighbourRound final {
 public:
  // Returns when the small job with this number has started, or 0 if the job has not started.
  using StartTime = std::function<std::int64_t(std::uint64_t number)>;

  NeighbourRound(const NeighboursOptions& options, StartTime start_ns)
      : options_(options), start_ns_(std::move(start_ns)) {}

  // `add` stores the small job with this number, and returns whether it has succeeded.
  void add_small_jobs(const std::function<bool(std::uint64_t number)>& add) const;
  // Fails if a small job was acknowledged and does not start.
  void do_heavy_work(const HeavyWork& work) const;
  NeighbourFigures figures() const;

  // Returns 15 MB, divided by `shrink`, that cannot be compressed.
  std::string large_payload() const;

 private:
  struct Add {
    std::int64_t began_ns, ended_ns;
    bool stored;
  };
  struct Span {
    std::uint64_t first_add, end_add, count;
    double seconds;
  };
  struct Board {
    std::atomic<std::uint64_t> adds;  // The small adds that have returned.
    std::atomic<bool> over;
    std::array<Span, kNeighbourRows.size()> spans;
  };

  std::uint64_t shrunk(std::uint64_t count) const;
  void rest(std::uint64_t millis) const;
  // Waits for the next small add to return, and returns the number of adds up to that add.
  std::uint64_t await_add() const;

  const NeighboursOptions& options_;
  const StartTime start_ns_;
  Shared<Board> board_;
  SharedArray<Add> adds_{kMostSmallAdds};
};

// Each of these runs one round in a new store.
Result<NeighbourFigures> neighbours_in_headrace(const NeighboursOptions& options, bool replicated);
Result<NeighbourFigures> neighbours_in_redis(const NeighboursOptions& options);

}  // namespace headrace::bench
