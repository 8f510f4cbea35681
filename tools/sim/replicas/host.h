// Host: a machine with a clock and a disk, which drives a Replica as replica.h specifies.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "core/store/memory_store.h"
#include "tools/sim/replicas/ledger.h"
#include "tools/sim/replicas/stage.h"

namespace headrace::sim::raft {

class Host;

// The moments at which a fault does the most harm.
enum class Moment : std::uint8_t { kVoted, kElected, kChanged, kCommitted, kAcknowledged, kCopied };

// What a Host needs from the rest of the world.
class Surroundings {
 public:
  virtual ~Surroundings() = default;

  virtual Ledger& ledger(std::uint64_t generation) = 0;
  virtual void send(const Host& from, Send send) = 0;
  virtual void on_leased_turn(const Host& host) = 0;
  virtual void on_moment(Host& host, Moment moment) = 0;
};

class Host final {
 public:
  // What the faults may change at any time.
  struct Condition {
    MonoTime paused_until{}, hung_until{}, slow_until{}, full_until{};
    MonoTime node_blocked_until{};  // Nothing reaches the set's node at this host.
    MonoTime clock_wrong_until{};
    Micros clock_error{};
    Nanos sync_time{};
    bool lies = false;  // The disk reports a sync that it has not done.
  };
  // What decides an election.
  struct Standing {
    replica::ReplicaId id{};
    replica::BaseRow last{};
    replica::Config config{};
  };

  Host(Stage& stage, Surroundings& world, std::string name, replica::Options options);

  const std::string& name() const { return name_; }
  const NodeId& id() const { return options_.host; }
  Now clock() const;
  bool is_up() const { return up_; }
  const replica::Replica* replica() const { return replica_ ? &*replica_ : nullptr; }
  std::uint64_t generation() const { return replica_->context().config().generation; }
  // The lease of the last turn, unless it has run out by this host's clock.
  std::optional<replica::Lease> lease() const;
  std::uint64_t acknowledged() const { return acknowledged_; }
  // Empty if the host has no usable replica.
  std::optional<Standing> standing() const;
  bool is_harmed() const { return harmed_; }
  MonoTime copied_at() const { return copied_at_; }  // When the last copy became complete.
  Rows rows() const { return shared_rows(*snapshot()); }
  const Rows& kept_rows() const { return kept_rows_; }  // The rows of a diverged replica.

  // These two return the first Config of a generation. The host must be stopped.
  replica::Config found(std::vector<replica::Member> hosts);
  replica::Config recover();
  void start();
  void stop();
  void cut_power();
  void fail_next_write();
  void lose_disk(bool with_config);
  void back_up();
  // Brings the last backup back, if there is one. `in_place`: the directory looks unchanged.
  void restore(bool in_place);
  void damage_log();  // Changes one byte of one entry.

  void receive(const NodeId& from, Bytes message);
  void propose(WriteBatch rows);
  // Calls the Replica as one input of a turn, unless the host has none by then.
  void input(std::function<void(replica::Replica&, const Now&)> call);

  Condition condition;

 private:
  struct Proposal {
    Index index = 0;
    WriteBatch rows;
  };

  std::unique_ptr<Snapshot> snapshot() const { return store_->snapshot().value(); }
  void later(Nanos delay, bool needs_disk, std::function<void()> event);
  Nanos disk_time(Nanos usual);
  void replace_store(std::unique_ptr<MemoryStore> store);
  void open();
  void close();
  void ask_for_turn();
  void turn();
  void watch_lease();
  void send(Send send);
  void on_ending(replica::Ending::Why why);
  void write_commits();
  void finish_commits(CommitNumber last, bool synced);
  void write_copy();

  Stage& stage_;
  Surroundings& world_;
  const std::string name_;
  replica::Options options_;
  const std::int64_t drift_;  // In thousandths.
  MonoTime booted_at_{}, copied_at_{};

  // On the disk.
  std::unique_ptr<MemoryStore> store_, copy_;
  std::optional<replica::Config> remembered_;
  WriteBatch backup_;
  Rows kept_rows_;
  bool harmed_ = false;   // A fault has changed the store.
  bool refused_ = false;  // The store is never to be opened again.

  // In the process.
  bool up_ = false;
  std::uint64_t life_ = 0;  // Events of an earlier life are dropped.
  std::optional<replica::Replica> replica_;
  std::deque<Commit> commits_;
  std::deque<replica::CopyWrite> copy_writes_;
  bool writing_ = false, turn_due_ = false, was_primary_ = false;
  MonoTime timer_ = kNever;
  CommitNumber synced_ = 0;
  Index committed_ = 0;
  std::optional<replica::Lease> lease_;
  std::deque<Proposal> proposals_;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace headrace::sim::raft
