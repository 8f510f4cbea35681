// CallerIds: the recent IDs that callers gave to stored jobs. Only the store knows all such IDs.
//
// An add that is not marked as a repeat is looked up only if its ID is recent, because a repeat may
// overtake the first try. This class also notices an ID that is added during its lookup, which the
// lookup would miss. One thread. It takes 2 MB, plus an entry for each ID that is being looked up.
#pragma once

#include <tsl/robin_set.h>

#include <unordered_map>

#include "core/job/owner/tables/id_series.h"
#include "headrace/ids.h"

namespace headrace::job {

class CallerIds final {
 public:
  void added(const JobId& id) {
    if (const auto at = lookups_.find(id); at != lookups_.end()) at->second.added = ++clock_;
    series_.stored(id);
    if (newest_.size() >= kNewest) {
      older_.swap(newest_);
      newest_.clear();
    }
    newest_.insert(hash(id));
  }
  bool may_be_recent(const JobId& id) const {
    return newest_.contains(hash(id)) || older_.contains(hash(id));
  }

  IdSeries& series() { return series_; }

  std::uint64_t now() const { return clock_; }
  void begin_lookup(const JobId& id) { ++lookups_[id].count; }
  // Returns whether the ID has been added since now() returned `began`.
  bool end_lookup(const JobId& id, std::uint64_t began) {
    const auto at = lookups_.find(id);
    const bool added = at->second.added > began;
    if (--at->second.count == 0) lookups_.erase(at);
    return added;
  }

 private:
  static constexpr std::size_t kNewest = 32'000;  // Twice the most open calls of a client.
  // A client's IDs count up. Eight consecutive IDs get consecutive hashes, and share cache lines.
  static std::uint64_t hash(const JobId& id) {
    constexpr std::uint64_t kTogether = 8;
    const JobId first = JobId::from_halves(id.high(), id.low() / kTogether);
    return std::hash<BytesView>{}(first.raw()) * kTogether + id.low() % kTogether;
  }
  struct Lookup {
    unsigned count = 0;
    std::uint64_t added = 0;
  };

  tsl::robin_set<std::uint64_t> newest_, older_;
  std::unordered_map<JobId, Lookup> lookups_;
  std::uint64_t clock_ = 0;
  IdSeries series_;
};

}  // namespace headrace::job
