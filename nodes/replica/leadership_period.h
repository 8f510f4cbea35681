// LeadershipPeriod: connects one run of a set's node to the primary's Replica, during one lease.
// The node's threads queue proposals here. The host's loop proposes them and reports the commits.
//
// A period that has ended stays ended, even if the lease continues. Only write() and
// await_applied() block.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replica/replica.h"
#include "nodes/replica/mailbox.h"
#include "nodes/runtime/hosting.h"

namespace headrace::hosting {

class LeadershipPeriod final : public runtime::SetAccess {
 public:
  // `store` is the replica's, and must stay open until the set's node has ended.
  LeadershipPeriod(replica::Term term, Store& store, std::shared_ptr<Mailbox> mailbox)
      : term_(term), store_(store), mailbox_(std::move(mailbox)) {}

  // --- For the set's node.
  bool holds() override;
  std::unique_ptr<runtime::Storage> open_storage() override;
  bool has_room() const { return room_; }
  // Returns when the rows are committed. kStore: the period has ended.
  Result<void> write(const WriteBatch& rows);
  // A commit is reported before its rows are in the store. This waits until the store has all
  // reported commits, so call it before each read. kStore: the period has ended.
  Result<void> await_applied();
  // Sets the callback for the commits that are submitted from now on. It may be empty.
  void report_to(runtime::CommitThread::Report report);
  void submit(std::vector<Commit> commits);
  // Ends the period, so that no effect of the damage is replicated, unless the set has one host.
  void found_damage(std::string why);

  // --- For the host's loop.
  void propose(const Now& now, replica::Replica& replica);
  // Call it after each turn of the Replica. Returns false if the period has ended.
  bool follow(const replica::Replica& replica);
  void end();
  std::optional<std::string> damage();

 private:
  struct Proposal {
    WriteBatch rows;
    std::uint64_t serial = 0;
    CommitNumber commit = 0;  // The last one in `rows`. 0 for write().
  };
  struct InFlight {
    replica::Index index = 0;
    std::uint64_t serial = 0;
    CommitNumber commit = 0;
  };
  bool is_leased(const replica::Replica& replica) const;

  const replica::Term term_;
  Store& store_;
  const std::shared_ptr<Mailbox> mailbox_;
  std::atomic<MonoTime> until_{MonoTime{}};
  std::atomic<bool> ended_{false};
  std::atomic<bool> room_{true};
  std::atomic<bool> alone_{false};
  std::atomic<bool> has_gaps_{false};  // See gaps.h.
  std::deque<InFlight> in_flight_;     // Only the host's loop uses it.

  std::mutex mutex_;  // Guards all that follows.
  std::condition_variable progress_;
  std::vector<Proposal> waiting_;
  std::uint64_t last_serial_ = 0;
  InFlight committed_;  // The last proposal that has been reported.
  replica::Index applied_ = 0;
  std::uint64_t reported_after_ = 0;  // Earlier proposals belong to an earlier Peer.
  runtime::CommitThread::Report report_;
  std::optional<std::string> damage_;
};

}  // namespace headrace::hosting
