// Links: what a node says to the others, gathered into frames, and the connections that carry them.
//
// Owned by the loop and called by its thread only; nothing blocks. Messages to one node and lane
// are put together into frames, which flush() hands to the transport at the end of the turn: so a
// busy turn sends large frames and an idle one sends at once, without a timer. What finds its lane
// full waits until on_room().
//
// Limits: limits::kLinkBytes wait for one node, limits::kLinksBytes for all; beyond, the oldest
// frame of the largest holder is dropped and counted. That loses messages, which is allowed to
// happen on any link.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/turn/actions.h"
#include "core/wire/frame.h"
#include "transport/dialling/address_book.h"
#include "transport/dialling/resolver.h"
#include "transport/transport.h"

namespace headrace::runtime {

class Links final {
 public:
  struct Self {
    std::uint64_t cluster = 0;
    NodeId node;
    Incarnation incarnation = 0;
    std::uint64_t loopback = 0;  // transport::loopback_id()
    bool leaf = false;
  };
  Links(transport::Transport& transport, Self self) : transport_(transport), self_(self) {}
  ~Links();
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  // A node on this machine is dialled on loopback, and addresses() chooses for the others. kInvalid
  // if an endpoint can't be dialled; the node is then not reached.
  Result<void> reach(const Reach& reach);
  // A link that is still connecting goes on for a while, and reach() takes it up again. Otherwise
  // a failure detector that is faster than the handshake would end every attempt.
  void unreach(const NodeId& node);

  transport::AddressBook& addresses() { return addresses_; }
  // Moves links to the addresses that addresses() has chosen. A data lane counts as full until its
  // old connection has delivered what it can, so that no frame overtakes another. Returns the nodes
  // whose data lanes have room again.
  std::vector<NodeId> follow_addresses(MonoTime now);

  // At a leaf: a node has answered over this link.
  void on_answered(transport::LinkId link);

  // Where the node is dialled; nothing if it is not reached.
  std::optional<transport::Endpoint> endpoint_of(const NodeId& node) const;

  void append(const NodeId& to, wire::Lane lane, BytesView message);
  void append_endpoint(const std::string& endpoint, BytesView message, MonoTime now,
                       const NodeId& to = {});
  void append_client(BytesView routing_id, BytesView message);
  // A whole frame for the data lane. False, the frame untouched, if the lane is full; a node that
  // is not reached swallows it.
  bool emit(const NodeId& to, Bytes& frame);

  // Hands over what the turn gathered. Clients that are gone are named in `gone`.
  void flush(std::vector<Bytes>& gone);
  // Sends what waited for that lane. The node, if its data lane is free for others' frames again.
  std::optional<NodeId> on_room(transport::LinkId link, wire::Lane lane);

  // For the log: names without an address, each once, up to kNoted.
  static constexpr std::size_t kNoted = 16;
  std::vector<Note> take_notes() { return std::exchange(notes_, {}); }

  // Closes what has not been used for a while.
  void sweep(MonoTime now);
  // For sweep() and follow_addresses().
  MonoTime next_timer() const;
  // Nothing waits for a lane.
  bool idle() const;
  std::vector<NodeId> sending_to() const { return nodes_of(transport_.sending_links()); }
  std::vector<NodeId> connecting_to(wire::Lane lane) const { return nodes_of(transport_.distant_handshakes(lane)); }
  void metrics(MetricList& out) const;

 private:
  struct Lane {
    wire::FrameBuilder frames;
    bool full = false;
    bool dirty = false;  // named in dirty_
  };
  struct Link {
    transport::LinkId id{};
    Reach reach;
    transport::Endpoint control;  // as dialled
    std::array<Lane, 2> lanes;
    bool is_checked = false;  // The address has been checked since the last Reach.
    std::size_t bytes() const { return lanes[0].frames.bytes() + lanes[1].frames.bytes(); }
  };
  // To an address, when nobody knows who lives there.
  struct Dial {
    transport::LinkId id{};
    wire::FrameBuilder frames;
    MonoTime used{};
    // When to check for a certificate server, if the dial is still in use then.
    MonoTime look_at = kNever;
    std::vector<Bytes> waiting{};  // Queued during the certificate exchange, the oldest first.
    std::string host{};
  };
  struct Parked {  // See unreach().
    transport::LinkId id{};
    Incarnation incarnation = 0;
    transport::Endpoint control;
    MonoTime used{};
  };

  wire::FrameHead head(const NodeId& to, Incarnation incarnation) const;
  Result<void> reach_leaf(const Reach& reach);
  void add_link(transport::LinkId id, const Reach& reach, const transport::Endpoint& control);
  bool fits(BytesView message);
  void drop_link(const NodeId& node);
  std::optional<std::string> host_of(const Reach& reach, const transport::Endpoint& told);
  Result<void> point_data_lane(const Link& link);
  void check_address(Link& link);
  std::vector<NodeId> nodes_of(const std::vector<transport::LinkId>& links) const;
  void look_again();
  void append_dial(const std::string& key, const Result<transport::Endpoint>& where,
                   BytesView message, MonoTime now, const NodeId& to);
  void flush(Link& link, wire::Lane lane);
  void flush_dial(Dial& dial);
  void drop_all(Link& link);
  void drop_oldest(Link& link);
  void make_room(Link& last);

  transport::Transport& transport_;
  const Self self_;
  std::unordered_map<NodeId, Link> links_;
  std::unordered_map<transport::LinkId, NodeId> nodes_;
  std::unordered_map<NodeId, Parked> parked_;
  transport::AddressBook addresses_;
  std::map<NodeId, MonoTime> moving_;  // The data lanes that still use an old address, and until when.
  std::map<NodeId, MonoTime> guessing_;  // The control lanes that wait for the check of their address.
  MonoTime look_at_moves_{};
  std::map<std::string, Dial> dials_;                         // by endpoint
  std::map<Bytes, wire::FrameBuilder, std::less<>> clients_;  // of this turn
  std::vector<std::pair<NodeId, wire::Lane>> dirty_;
  std::size_t waiting_bytes_ = 0;  // of links_
  MonoTime sweep_at_{};
  std::uint64_t dropped_frames_ = 0, dropped_messages_ = 0;
  // What waits for the address of a name: the last message to each endpoint, and members.
  std::map<std::string, Bytes> nameless_;
  std::unordered_map<NodeId, Reach> sought_;
  std::set<std::string> missing_;
  std::vector<Note> notes_;
  std::atomic<bool> named_{false};
  transport::Resolver names_{[this] {
    named_ = true;
    transport_.wake();
  }};
};

}  // namespace headrace::runtime
