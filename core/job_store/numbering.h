// Numbering: who a store is, and the numbers that it gives.
//
// A store keeps the id of the node that made it, whoever opens it later. Each opening is a view, above all
// before it; a number is (view, n), 32 bits each. So none is given twice though no counter is stored, provided
// that nothing is told before the opening batch is synced. One thread.
#pragma once

#include <array>
#include <cstdint>

#include "core/base/random.h"
#include "core/store/store.h"
#include "core/turn/turn.h"
#include "headrace/ids.h"

namespace headrace::job {

using StoreId = Id128<struct StoreTag>;

class Numbering final {
 public:
  enum Of : std::uint8_t { kJobs, kDispatches, kRows };
  static constexpr unsigned kBits = 32;  // of n

  // Begins a view. kStore.
  Result<void> open(Turn& turn, const Snapshot& snapshot, const NodeId& node);
  std::uint64_t take(Turn& turn, Of what);

  const StoreId& store() const { return store_; }
  std::uint64_t view() const { return view_; }
  std::uint64_t next(Of what) const { return next_[what]; }
  bool of_this_view(std::uint64_t number) const { return number >> kBits >= view_; }

  // An id made here tells store and number, so it needs no row to be found by.
  JobId id_of(std::uint64_t job) const { return JobId::from_halves(store_.high(), job); }
  // 0 unless it may have been made here.
  std::uint64_t number_in(const JobId& id) const {
    return id.high() == store_.high() && id.low() < next_[kJobs] ? id.low() : 0;
  }

 private:
  void claim(Turn& turn, std::uint64_t view);

  StoreId store_;
  std::uint64_t view_ = 0;
  std::uint64_t claimed_ = 0;
  std::array<std::uint64_t, 3> next_{};
};

// Before a copy of a store is used: the jobs that will be added there get other ids than those that were
// added to the original since it was copied. kStore.
Result<void> renumber_copy(Store& copy);
// Before a node opens its store: does the same if meta::has_moved(). The step is random, so that two restores of
// one backup give different ids, too. kStore.
Result<void> renumber_if_moved(Store& store, BytesView place, bool moved, Random& random);

}  // namespace headrace::job
