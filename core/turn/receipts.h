// Receipts: finds out whether a message to another node is still in transit, so that the message is
// not repeated while its earlier copy waits on a slow link.
//
// A lane keeps the order of its messages. So when the other node answers a small probe, everything
// that was sent before the probe has arrived or is lost, whatever buffers lie between the nodes. The
// probe is a Hello, which every node answers at once. The answer is the receipt.
//
// Owned by the NodeContext. One thread. It has no timer: a caller that must wait asks again.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>

#include "core/base/timers/calls.h"
#include "core/turn/turn.h"

namespace headrace {

class Receipts final {
 public:
  // The time of a send, made unique so that it also orders the sends of one turn.
  using Stamp = MonoTime;
  static constexpr Millis kAskAgain{100};

  // `is_linked` is false for this node itself, and for a node to which nothing is sent at present.
  explicit Receipts(std::function<bool(const NodeId&)> is_linked)
      : is_linked_(std::move(is_linked)) {}

  // Sends a message that may have to be repeated.
  Stamp send(Turn& turn, const NodeId& to, wire::Lane lane, Bytes message);
  // Whether the copy with this stamp still lacks a receipt.
  bool is_in_transit(MonoTime now, const NodeId& to, wire::Lane lane, Stamp sent) const;
  // The opposite of is_in_transit(). Also sends a probe if the receipt is missing.
  bool may_repeat(Turn& turn, const NodeId& to, wire::Lane lane, Stamp sent);
  // Whether the data lane has delivered a probe within timers::kTransferStall.
  bool advances(MonoTime now, const NodeId& to) const;

  // The same for a large answer on the data lane, which its caller asks for again. The first
  // function returns whether this is the first copy of the answer.
  bool on_answer_sent(Turn& turn, const NodeId& to, std::uint64_t call, const After& after);
  bool may_answer_again(Turn& turn, const NodeId& to, std::uint64_t call);

  // Returns false if the answer belongs to an ordinary call.
  bool take_answer(MonoTime now, const NodeId& from, std::uint64_t call);
  void forget(const NodeId& node) { nodes_.erase(node); }

 private:
  struct Receipt {
    Stamp probe{};
    MonoTime counts_from{};
  };
  struct LaneState {
    Stamp probed{}, passed{};
    MonoTime heard = MonoTime::min();
    std::size_t unprobed_bytes = 0;
    std::deque<Receipt> receipts;

    void count_receipts(MonoTime now);
  };
  struct NodeState {
    std::array<LaneState, 2> lanes;
    std::map<std::uint64_t, Stamp> answers;  // By the caller's number.
  };

  Stamp next_stamp(MonoTime now) { return last_ = std::max(now, last_ + Nanos{1}); }
  LaneState& state_of(const NodeId& node, wire::Lane lane) {
    return nodes_[node].lanes.at(static_cast<std::size_t>(lane));
  }
  void probe(Turn& turn, const NodeId& to, wire::Lane lane, const After& after = {});

  std::function<bool(const NodeId&)> is_linked_;
  std::map<NodeId, NodeState> nodes_;
  Stamp last_{};
};

}  // namespace headrace
