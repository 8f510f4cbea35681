// StoreMover: packs what follows the waiting jobs when a store hands over or moves into a replica
// set. These are the unique keys that outlast their jobs, the waiting durable events, and the
// finished jobs (succession/history_mover.h).
//
// Everything travels in transfer batches, which JobTransfer sends. The content of a batch stays
// here, and cannot change, until the other node has accepted or refused the batch.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/engine/succession/history_mover.h"
#include "core/job/owner/job_owner.h"
#include "core/outbox/relay.h"

namespace headrace {

class StoreMover final {
 public:
  struct Target {
    NodeId node{};  // Zero if nothing is to move.
    HistoryMover::Scope history = HistoryMover::Scope::kNothing;
    bool takes_events = false;
    bool copies_keys = false;  // This store goes on taking adds, so it keeps its keys too.

    bool operator==(const Target&) const = default;
  };
  using Send = std::function<void(Turn& turn, const job::TransferLabel& label, const Bytes& row)>;

  StoreMover(NodeId self, job::JobOwner& owner, outbox::Relay& relay, HistoryMover history,
             Send send)
      : self_(self),
        owner_(owner),
        relay_(relay),
        history_(std::move(history)),
        send_(std::move(send)) {}

  void aim_at(const Target& target);
  const Target& target() const { return target_; }
  // Sends the next batch, now or after a read. Call only while no other batch is being packed or is
  // in flight to the target. Returns when to call again at the latest.
  MonoTime advance(Turn& turn);
  bool is_reading() const { return reading_; }

  static bool has_packed(const job::TransferLabel& label);
  // Call at start-up for a batch that is still in flight.
  void restore(const NodeId& to, job::TransferBatch transfer, job::JobReader& reader);
  void settled(Turn& turn, const NodeId& to, const job::TransferLabel& label,
               const std::optional<std::string>& refusal);

  bool has_keys(const Now& now);
  // Names the keys or events that must reach the target before new work. Empty if none are left.
  std::string what_precedes_adds(const Now& now);
  std::uint64_t events_left() const { return target_.takes_events ? relay_.events_to_move() : 0; }
  std::uint64_t finished_left(const Now& now) { return history_.left(now); }
  std::uint64_t steps() const { return history_.steps(); }
  const std::string& trouble() const { return trouble_; }

 private:
  using Purpose = job::TransferLabel::Purpose;

  void restart_keys();
  bool pack_events(Turn& turn);
  void pack_finished(Turn& turn);
  void put_off(const Now& now, std::string why);

  const NodeId self_;
  job::JobOwner& owner_;
  outbox::Relay& relay_;
  HistoryMover history_;
  const Send send_;
  Target target_;
  bool reading_ = false;
  std::string trouble_;
  MonoTime look_at_{};

  // One pass over all keys, in the order of their names, packs them a few thousand at a time.
  std::map<std::string, std::vector<job::TransferredKey>> keys_;  // The next to send, by queue.
  std::string last_key_;                                          // The last key that was packed.
  bool keys_done_ = false;
  Bytes events_;  // In flight.
};

}  // namespace headrace
