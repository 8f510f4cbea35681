// Keeper: manages the life cycle of a host's Replica and its store. Every replacement of the
// Replica takes the same path: hr-replica closes the store, does one step such as swapping a copy
// in, and opens the resulting files. Meanwhile there is no Replica, and its messages are dropped.
//
// Only the host's loop calls it, and only the constructor blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "nodes/replica/disk.h"
#include "nodes/replica/freshness.h"
#include "nodes/replica/memory.h"
#include "nodes/replica/shared.h"
#include "nodes/replica/verifier.h"

namespace headrace::hosting {

class Keeper final {
 public:
  using State = call::ReplicaView::State;

  // `end_node` must queue the end of the set's node, which reads the store that is about to close.
  Keeper(Shared& shared, Memory& memory, std::function<void()> end_node);

  // True at a node that has nothing to do with any set.
  bool is_idle() const { return !open_.replica && meanwhile_ == State::kNone && !busy_; }
  bool is_busy() const { return busy_; }  // The replica is being reopened.
  bool is_damaged() const { return !damage().empty(); }
  replica::Replica* replica() const { return open_.replica.get(); }
  Store* store() const { return open_.store; }
  call::ReplicaView view() const;
  // The path of a set-aside replica whose jobs wait for a salvage, or an empty string. Costs a
  // stat() at a host that has had such a replica.
  std::string set_aside() const;

  void receive(const NodeId& from, wire::Reader& in);
  std::vector<Send> end_turn(const Now& now);
  MonoTime next_timer() const;

  void found(const std::string& name, std::vector<replica::Member> hosts);
  Result<void> recover();
  // Reports that the set's node has found damage at this host.
  void on_damaged_row(const std::string& why);
  // Leaves the set. `code` and `why` make the log message.
  void leave(LogCode code, const std::string& why, bool keep_files, bool superseded = false);
  void close();

 private:
  // Runs on hr-replica while the replica is closed.
  struct Step {
    std::function<Result<void>(Disk&)> run{};
    // If set, a failure is reported with this text, and the replica opens as it was. Otherwise the
    // step is repeated until it succeeds.
    std::string failure{};
  };

  const std::string& damage() const;
  std::string damage_advice() const;
  void verify(MonoTime now, replica::Replica& machine);
  void mark_damaged(const std::string& why);
  void stop();
  void reopen(State meanwhile, Step step);
  runtime::Storage::Reports reports();
  void on_opened(Result<Disk::Opened> opened);
  void on_committed(const runtime::CommitReport& report);
  void on_failure(const Error& error);
  void try_again_later(const std::string& why);
  void open_blank();
  void write_copy(const Now& now, replica::CopyWrite write);
  void on_ending(const replica::Ending& ending);
  void set_aside_diverged(const std::string& why);

  Shared& shared_;
  Memory& memory_;
  const std::function<void()> end_node_;
  const std::shared_ptr<Disk> disk_;
  Disk::Opened open_;
  Freshness freshness_{disk_->directory()};
  Verifier verifier_;
  bool told_damage_ = false;   // The damage has been logged.
  bool has_diverged_ = false;  // The replica is missing because it has just been set aside.
  std::vector<std::filesystem::path> awaiting_salvage_ = disk_->directory().awaiting_salvage();
  std::uint64_t epoch_ = 0;  // Counts the Replicas, so that reports for an earlier one are dropped.
  bool busy_ = false;
  State meanwhile_ = State::kNone;  // What the view says while there is no Replica.
  Step owed_;                       // The step that has not succeeded yet.
  std::string trouble_;             // The reason for State::kFailing.
  MonoTime reopen_at_ = kNever;
  MonoTime failed_at_{};
  Millis pause_{0};
  MonoTime discard_copy_at_ = kNever;
  std::size_t unwritten_copy_bytes_ = 0;  // Counts only the current epoch.
};

}  // namespace headrace::hosting
