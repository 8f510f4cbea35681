// Numbering: the identity of a store, and the numbers that it assigns.
//
// A store keeps the ID of the node that created it, whichever node opens it later. Each opening
// begins a higher view (epoch). A number is (view, n), with 32 bits each. So numbers are unique
// without a stored counter, if none is revealed before the opening batch is synced. One thread.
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
  static constexpr unsigned kBits = 32;  // The width of n.

  // Begins a view. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& snapshot, const NodeId& node);
  std::uint64_t take(Turn& turn, Of what);
  void skip_to(std::uint64_t job) { next_[kJobs] = job; }  // Only forward, by less than 2^31.

  const StoreId& store() const { return store_; }
  std::uint64_t view() const { return view_; }
  std::uint64_t next(Of what) const { return next_[what]; }
  bool of_this_view(std::uint64_t number) const { return number >> kBits >= view_; }

  // An ID made here contains the store and the job number, so it needs no index row.
  JobId id_of(std::uint64_t job) const { return JobId::from_halves(store_.high(), job); }
  // The job number in `id`, or 0 if this store cannot have made the ID.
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

// Call before a copy of a store is used, so that its new jobs get other IDs than the jobs that were
// added to the original after the copy was made. Fails with kStore.
Result<void> renumber_copy(Store& copy);
// Call before a node opens its store. Renumbers the store if meta::has_moved(). The step is random,
// so that two restores of one backup also assign different IDs. Fails with kStore.
Result<void> renumber_if_moved(Store& store, BytesView place, bool moved, Random& random);

}  // namespace headrace::job
