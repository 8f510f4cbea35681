// Replica: one host's part in a replica set, as a state machine. The protocol is Raft with
// pre-votes, leases, learners, single-server changes and leadership transfer. The log holds write
// batches of sealed records (core/store/record.h), and the Replica knows nothing about their
// meaning. See docs/internals/replication.md.
//
// Owned by a driver (nodes/replica or the simulator), and called by one thread. Only open() blocks.
// A turn is any number of inputs, and then end_turn(). A turn is due at next_timer() at the latest.
// The clock must go on while the machine is suspended, because leases depend on that clock.
//
// After each turn, the driver looks at lease() before it sends anything, and then at ending().
// After a failed write, the driver ends the Replica and opens another one on the reopened store.
#pragma once

#include <deque>
#include <optional>

#include "core/replica/backup.h"
#include "core/replica/context.h"
#include "core/replica/election.h"
#include "core/replica/primary.h"
#include "core/replica/probes.h"

namespace headrace::replica {

class Replica final {
 public:
  explicit Replica(Options options) : self_(std::move(options)) {}
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // --- Call one of these first.
  // kStore: the replica is damaged, has been restored or copied, or belongs to another node. The
  // driver then makes a new Replica, and opens that one blank.
  Result<void> open(const Now& now, const Snapshot& store);
  // For a host without a usable store. `remembered` is the last config() that the host had, if any.
  // Without one, the replica joins the first set whose primary invites it.
  void open_blank(const Now& now, std::optional<Config> remembered);

  // --- Inputs.
  // A message of the kind wire::Kind::kReplica, for this host or for the set's node that runs at
  // this host. `in` must be positioned after the kind.
  void receive(const Now& now, const NodeId& from, wire::Reader& in);
  void on_commit(const Now& now, CommitNumber written, CommitNumber synced);
  void on_read(const Now& now, const Continuation& continuation) { continuation(at(now)); }
  void on_copied(const Now& now);
  void set_room(bool room) { self_.room = room; }
  void set_node_open(bool open) { self_.node_is_open = open; }
  // What the driver knows about the files. A damaged replica works on until the primary can spare
  // its vote, and then ends as kDamaged. `intact_at` is when the last clean verification began.
  void set_damage(bool damaged, MonoTime intact_at) {
    self_.damaged = damaged;
    self_.intact_at = intact_at;
  }

  // --- For the primary. Errors have the meaning that call::ChangeReplicas describes.
  // Appends an entry, and returns its index, or 0 without a lease. While the lease has the same
  // term, the entry is safe when committed() reaches that index, and stored when applied() does.
  Index propose(const Now& now, const WriteBatch& rows);
  Result<void> add(const Now& now, const NodeId& host, const std::string& name);
  // Returns kFull until the remaining hosts have shown that they are online, so repeat the call.
  Result<void> remove(const Now& now, const NodeId& host);
  // `heir` is the successor node for Phase::kDissolving.
  Result<void> set_phase(const Now& now, Phase phase, const NodeId& heir = {});
  // Ends the lease, and makes `host` the primary. Zero means the host that suits best.
  Result<void> transfer(const Now& now, const NodeId& host = {});
  // Stops being the primary, by a transfer if possible, and lets the others stand first.
  void step_down(const Now& now, const std::string& why);
  // Ends the set. Every replica that is in touch, and then this one, ends as kDissolved.
  Result<void> disband(const Now& now);

  Output end_turn(const Now& now);
  MonoTime next_timer() const;

  // --- As of the last turn.
  // Only a primary that has applied the whole log has a lease. A lease that has ended never
  // returns in the same term.
  std::optional<Lease> lease() const;
  Index committed() const { return self_.log.committed(); }
  Index applied() const { return self_.readable; }
  // This replica and a quorum have room for new work.
  bool has_room() const { return primary_ && primary_->has_room(); }
  // The rebuild of a backup waits for a new verification of this replica's files.
  bool wants_verification() const { return primary_ && primary_->wants_verification(); }
  // Whether an intact host can take over from this damaged primary, and arrange the rebuild.
  bool may_keep_vote() const { return primary_ && primary_->may_keep_vote(); }
  // The committed Config, or the remembered one. Null while a blank replica remembers none.
  const Config* config() const;
  // If set, the replica does nothing more.
  const std::optional<Ending>& ending() const { return self_.ending; }
  // Leaves `trouble` and `open` to the driver.
  call::ReplicaView view() const;

  // For the simulator and tests.
  const Context& context() const { return self_; }
  bool is_primary() const { return primary_.has_value(); }
  void invariants() const;

 private:
  // A commit that the disk has not finished, and what the log was like with that commit.
  struct Write {
    CommitNumber number = 0;
    Level level = Level::kDisk;
    MonoTime since{};
    BaseRow last{};
    Index applied = 0;
    Term term = 0;  // Of the ballot.
  };

  // What never goes back while a replica is open.
  struct Marks {
    Term term = 0;
    Index base = 0, applied = 0, committed = 0;
  };

  Turn& at(const Now& now);
  bool is_over() const { return self_.ending || backup_.copy().is_complete(); }
  bool is_of_this_set(const NodeId& from, const Message& message);
  void take(const NodeId& from, Message& message);
  bool follows(const NodeId& from, const Head& head);
  void on_dismissal(const Head& head, RemovalNotice::Why why);
  void review_office();
  void review_service();
  void give_way(LogCode code, const std::string& why, bool may_transfer);
  void leave_office(const std::string& why);
  void check_marks();
  void hand_out_writes(bool applied);
  template <typename Use>
  Result<void> as_primary(const Now& now, const Use& use);

  Context self_;
  Election election_{self_};
  Backup backup_{self_};
  Probes probes_{self_};
  std::optional<Primary> primary_;
  Marks marks_;        // As of the last turn.
  Millis abstain_{0};  // Delays the next campaign after this term.

  std::deque<Write> writes_;
  CommitNumber written_ = 0, synced_ = 0, last_to_sync_ = 0;
  std::deque<std::pair<CommitNumber, Send>> promises_;  // Messages that wait for that sync.
  std::deque<Read> reads_;
};

}  // namespace headrace::replica
