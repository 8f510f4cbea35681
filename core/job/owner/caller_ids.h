// CallerIds: what memory must know of the ids that callers gave to stored jobs; the store knows them all.
//
// An add that does not call itself a repeat is not looked up, unless its id is among the newest: a first try may
// be overtaken by its repeat. And a lookup misses what is added while it is under way. One thread; 2 MB, and what
// is being looked up.
#pragma once

#include <tsl/robin_set.h>

#include <unordered_map>

#include "core/job/owner/id_series.h"
#include "headrace/ids.h"

namespace headrace::job {

class CallerIds final {
 public:
  void added(const JobId& id) {
    if (const auto at = sought_.find(id); at != sought_.end()) at->second.added = ++clock_;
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
  void begin_lookup(const JobId& id) { ++sought_[id].lookups; }
  // Whether it has been added since `began`, a now().
  bool end_lookup(const JobId& id, std::uint64_t began) {
    const auto at = sought_.find(id);
    const bool added = at->second.added > began;
    if (--at->second.lookups == 0) sought_.erase(at);
    return added;
  }

 private:
  static constexpr std::size_t kNewest =
      32'000;  // twice the calls that a client may have under way
  static std::uint64_t hash(const JobId& id) { return std::hash<BytesView>{}(id.raw()); }
  struct Sought {
    unsigned lookups = 0;
    std::uint64_t added = 0;
  };

  tsl::robin_set<std::uint64_t> newest_, older_;
  std::unordered_map<JobId, Sought> sought_;
  std::uint64_t clock_ = 0;
  IdSeries series_;
};

}  // namespace headrace::job
