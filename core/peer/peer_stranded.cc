// The warning of a node that closes with jobs that other nodes would run.
#include "core/job/job_owner.h"
#include "core/peer/peer.h"

namespace headrace {
namespace {

// A script may close before it has met anybody. For this long after its start it waits to hear of
// consumers: from its seeds, or else from nodes that answer its beacon, of which there may be none.
constexpr Millis kSeedsAnswerWithin{1'000};
constexpr Millis kBeaconAnsweredWithin{250};

}  // namespace

bool Peer::knows_consumers(const Now& now) const {
  if (!owner_ || owner_->counts().unfinished == 0 || membership_.has_view()) return true;
  if (!membership_.ready() || membership_.live() > 1)
    return now.mono - opened_ >= kSeedsAnswerWithin;
  return config_.discovery == Millis{0} || now.mono - opened_ >= kBeaconAnsweredWithin;
}

void Peer::warn_of_stranded_jobs() {
  if (!owner_ || retired_ || generation_.is_superseded()) return;
  const auto jobs = owner_->unfinished_for_others();
  if (jobs == 0) return;
  turn_.note("node " + config_.name + " closes with " + std::to_string(jobs) +
             (jobs == 1 ? " unfinished job" : " unfinished jobs") +
             " in its own store that other nodes have consumers for. A job runs only while the "
             "node that stores it is open. To leave jobs with another store, close with hand_over "
             "(Python: close(hand_over=True), C++: hand_over(), daemon: --hand-over), or open "
             "the node without `data`");
}

}  // namespace headrace
