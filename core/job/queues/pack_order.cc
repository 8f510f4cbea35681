#include "core/job/queues/pack_order.h"

namespace headrace::job {
namespace {

constexpr std::size_t kListedInTurn = 20'000;  // Lanes and jobs. Takes a few milliseconds.

}  // namespace

void PackOrder::enter(Stage stage, std::uint64_t end) {
  stage_ = stage;
  next_ = 0;
  end_ = end;
  if (stage == Stage::kListing) places_ = std::make_shared<std::vector<Place>>();
  if (stage == Stage::kRest) places_.reset();
}

PackOrder::Step PackOrder::advance(Queues& queues, const Queue& queue, std::uint64_t next_job,
                                   std::uint64_t end) {
  if (!queues.settled()) return Step::kList;  // Lanes may still be in other queues or groups.
  if (queue.unfinished == 0) {
    enter(Stage::kRest, end);
    next_ = end;
  }
  if (stage_ == Stage::kNew) enter(Stage::kRetries, queue.length() > queue.waiting ? next_job : 0);
  if (stage_ == Stage::kRetries && next_ >= end_) enter(Stage::kListing, next_job);
  if (stage_ == Stage::kListing) return list_some(queues, queue) ? Step::kSort : Step::kList;
  if (stage_ == Stage::kListed && next_ >= end_) enter(Stage::kRest, end);
  if (stage_ == Stage::kRest) end_ = end;
  return next_ < end_ ? Step::kPack : Step::kCaughtUp;
}

// Returns true when all lanes are listed.
bool PackOrder::list_some(Queues& queues, const Queue& queue) {
  // A job that has changed its lane meanwhile would be listed twice, or not at all.
  if (std::exchange(lane_moves_, queue.lane_moves) != queue.lane_moves)
    enter(Stage::kListing, end_);
  for (std::size_t work = 0; next_ < queues.lane_numbers(); ++next_, ++work) {
    if (work >= kListedInTurn) return false;
    const Lane* lane = queues.find(static_cast<LaneNumber>(next_));
    if (lane == nullptr || lane->queue != &queue) continue;
    for (PlaceList::Walk walk(lane->waiting); walk.more(); ++work) {
      if (const Place place = walk.next(); place.place < end_) places_->push_back(place);
    }
  }
  return true;
}

TransferSelection PackOrder::next(const std::string& queue, std::size_t most) const {
  if (stage_ != Stage::kListed) {
    return {.queue = queue,
            .from = next_,
            .end = end_,
            .retries_only = stage_ == Stage::kRetries,
            .most = most};
  }
  TransferSelection packing{.queue = queue, .most = most};
  for (auto i = next_; i < std::min(end_, next_ + most); ++i)
    packing.listed.push_back((*places_)[i].job);
  return packing;
}

void PackOrder::packed(const TransferSelection& packing) {
  next_ = stage_ == Stage::kListed ? next_ + packing.listed.size() : packing.end;
}

}  // namespace headrace::job
