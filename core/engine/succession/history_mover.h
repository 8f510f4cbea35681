// HistoryMover: packs the finished jobs that follow the unfinished jobs to another owner. Failed
// jobs follow a store into a replica set, and all retained jobs follow a store that retires.
//
// The jobs leave in the order of their numbers, so that the receiver lists them in the same order.
// The results therefore are measured first, and the oldest ones stay if the receiver lacks room.
//
// Owned by the StoreMover. One thread. The references must outlive this object.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/engine/owner_calls.h"
#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class HistoryMover final {
 public:
  enum class Scope : std::uint8_t { kNothing, kFailures, kAll };
  struct Target {
    NodeId node{};
    Scope scope = Scope::kNothing;

    bool operator==(const Target&) const = default;
  };
  // Gets the next batch, which may be empty, or the reason for a pause.
  using Packed = std::function<void(Turn& turn, Result<job::TransferSelection> packing)>;

  HistoryMover(job::JobOwner& owner, const PlacementTable& where, const OwnerCalls& calls)
      : owner_(owner), where_(where), calls_(calls) {}

  void aim_at(const Target& target);
  std::uint64_t left(const Now& now);
  std::uint64_t steps() const { return steps_; }  // Grows while the move makes progress.
  // Call while jobs are left and no batch is in flight. `packed` is called once, in a later turn.
  void advance(Turn& turn, const Packed& packed);
  // Call at start-up for the jobs of a batch that is still in flight.
  void restore(const NodeId& to, const std::vector<job::Job>& sent, job::JobReader& reader);
  void settled(Turn& turn, const NodeId& to, bool is_accepted);

 private:
  // The state for one target. A late answer changes only the move that has asked.
  struct Move {
    Target target{};
    std::optional<std::uint64_t> room{};  // The bytes that the results may take at the target.
    job::HistorySizes sizes{};
    std::optional<job::StoreTime> results_after{};  // Known once the jobs are measured.
    // A pass over all jobs looks for finished jobs. Each new or finished job starts another pass.
    std::uint64_t pass_from = 0, pass_end = 0;
    std::optional<std::uint64_t> finished_before_pass{};
  };

  job::JobExporter::Finished count(const Now& now);
  void ask_for_room(const Packed& packed);
  void measure(Turn& turn, const Packed& packed);
  void pack(Turn& turn, const Packed& packed);

  job::JobOwner& owner_;
  const PlacementTable& where_;
  const OwnerCalls calls_;
  std::shared_ptr<Move> move_ = std::make_shared<Move>();
  // By receiver, because an earlier target may not have answered yet.
  std::map<NodeId, std::vector<job::JobPtr>> in_flight_;
  std::uint64_t steps_ = 0;
};

}  // namespace headrace
