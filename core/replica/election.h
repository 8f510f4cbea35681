// Election: how a replica votes, and how it stands for election when it has lost the primary.
//
// A replica first asks for pre-votes, which change nothing. So a replica that is cut off does not
// raise its term, and does not disturb the primary when it returns. Learners and blank replicas ask
// too, but only to find out whether they have been removed.
#pragma once

#include <map>
#include <set>

#include "core/replica/context.h"

namespace headrace::replica {

class Election final {
 public:
  explicit Election(Context& context) : self_(context) {}

  // Ends any campaign, and begins the next one after the usual silence and `extra`.
  void wait(Millis extra = {});
  // `is_primary`: this replica is the primary, and so refuses.
  void on_request(const NodeId& from, const Head& head, const VoteRequest& request,
                  bool is_primary);
  void on_reply(const NodeId& from, const Head& head, const VoteReply& reply);
  void take_over() { campaign(VoteRequest::Why::kTransfer); }
  // A replica whose disk is busy does not stand, because its campaign would wait for that disk.
  void tick(bool disk_busy);
  MonoTime next_timer() const { return stand_at_; }

  bool has_won() const { return stage_ == Stage::kWon; }
  bool has_heard(const NodeId& host) const;

 private:
  enum class Stage : std::uint8_t { kWaiting, kPreVote, kVote, kWon };

  void campaign(VoteRequest::Why why);
  void count();
  void ask_unknown_primary(const NodeId& host);
  Nanos between(Nanos least, Nanos most);

  Context& self_;
  Stage stage_ = Stage::kWaiting;
  MonoTime stand_at_ = kNever;
  unsigned failures_ = 0;  // Campaigns in a row without a winner.
  std::set<NodeId> granted_;
  std::map<NodeId, MonoTime> answered_at_;
};

}  // namespace headrace::replica
