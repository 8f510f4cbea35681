// PackOrder: chooses the jobs of a halted queue for the next transfer batch, so that they leave in
// the order in which they would have run. The receiver numbers jobs as they arrive, so they keep
// their order there, also across a restart.
//
// The jobs leave in three stages:
//   1. The jobs that block their order while they wait for a retry.
//   2. The jobs that waited in the queue's lanes when this stage began, by their places. A place
//      can differ from the job's number, and only the lanes know it, so they are listed first.
//   3. All others by their numbers: delayed jobs, and jobs that are added later.
// The first two stages have a fixed end, so steady adds cannot prolong them.
//
// A value that belongs to one route of JobTransfer. A copy is cheap, and is the point to go back to
// when a batch is refused. One thread.
#pragma once

#include <memory>
#include <vector>

#include "core/job/queues/queues.h"
#include "core/job_store/transfer_batch.h"

namespace headrace::job {

class PackOrder final {
 public:
  enum class Step : std::uint8_t {
    kPack,      // next() returns what to pack.
    kList,      // Call advance() again in the next turn.
    kSort,      // Sort places(), which may be long, on another thread. Then call sorted().
    kCaughtUp,  // No job below `end` is left.
  };

  // `next_job` is the number that the owner assigns next. Stage 3 stops at `end`.
  Step advance(Queues& queues, const Queue& queue, std::uint64_t next_job, std::uint64_t end);
  const std::shared_ptr<std::vector<Place>>& places() const { return places_; }
  void sorted() { enter(Stage::kListed, places_->size()); }

  TransferSelection next(const std::string& queue, std::size_t most) const;
  void packed(const TransferSelection& packing);

 private:
  enum class Stage : std::uint8_t { kNew, kRetries, kListing, kListed, kRest };

  void enter(Stage stage, std::uint64_t end);
  bool list_some(Queues& queues, const Queue& queue);

  Stage stage_ = Stage::kNew;
  // Job numbers. While listing, `next_` is a lane number. In stage 2, both index `places_`.
  std::uint64_t next_ = 0, end_ = 0;
  std::uint64_t lane_moves_ = 0;  // Queue::lane_moves when the listing began.
  std::shared_ptr<std::vector<Place>> places_;
};

}  // namespace headrace::job
