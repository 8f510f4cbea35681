// The messages between the replicas of a set. All have the wire kind kReplica, followed by the
// position of their type in `Body`, the Head and their own fields. Any message may be lost, late
// or repeated.
#pragma once

#include <optional>
#include <variant>

#include "core/replica/clocks.h"
#include "core/replica/history.h"
#include "core/replica/members.h"
#include "core/wire/frame.h"

namespace headrace::replica {

struct Head {
  NodeId set{};
  std::uint64_t generation = 0;
  Term term = 0;  // The sender's.
  ReplicaId from{}, to{};

  void fields(auto& f) {
    f.id(set).number(generation, kHighestNumber).number(term, kHighestNumber).id(from).id(to);
  }
};

// From the primary. To a host without a replica, this message is also the invitation.
struct Heartbeat {
  std::string name{};   // Of the set.
  Nanos sent{};         // By the primary's clock.
  Index match = 0;      // What the receiver has acknowledged.
  Term match_term = 0;  // 0 if the primary no longer knows.
  Index committed = 0;
  Index trim = 0;  // No replica is to keep the entries up to here.
  Position position{};

  void fields(auto& f) {
    f.text(name, limits::kNameBytes).span(sent).number(match, kHighestNumber);
    f.number(match_term, kHighestNumber).number(committed).number(trim).one(position);
  }
};

// How many pieces of a copy have arrived, and how many of those need not be sent again.
struct CopyProgress {
  std::uint64_t copy = 0, received = 0, written = 0;

  void fields(auto& f) { f.number(copy).number(received).number(written); }
};

// What a host has measured about itself.
struct Condition {
  Position position{};
  bool diverged = false;  // Its history differs from the history of the heartbeat's sender.
  ClockReading clock{};
  std::uint64_t disk_wait_millis = 0;  // The age of its oldest unfinished write.
  std::vector<NodeId> unreached{};     // The hosts that do not answer its probes.
  bool damaged = false;                // Its replica works, but should be rebuilt.

  void fields(auto& f) {
    f.one(position).flag(diverged).one(clock).number(disk_wait_millis, UINT32_MAX);
    f.ids(unreached, limits::kReplicaHosts).flag(damaged);
  }
};

// The answer to a Heartbeat. It does not wait for the disk.
struct HeartbeatReply {
  ReplicaId addressed{};  // Head::to of the heartbeat.
  Nanos sent{};           // Heartbeat::sent.
  bool blank = false;     // The host has no usable replica.
  bool room = true;
  Index applied = 0;
  CopyProgress copy{};
  std::string other_set{};  // If not empty, the host refuses, because it hosts this set.
  Condition condition{};

  void fields(auto& f) {
    f.id(addressed).span(sent).flag(blank).flag(room).number(applied).one(copy);
    f.text(other_set, limits::kNameBytes).one(condition);
  }
};

// The entries after `previous`. A large entry travels alone, in several of these messages.
struct Append {
  std::uint64_t serial = 0;
  Index previous = 0;
  Term previous_term = 0;
  Index committed = 0;
  std::uint64_t offset = 0;  // The bytes of the first entry that earlier messages have carried.
  bool more = false;         // The last entry continues in the next message.
  std::vector<Bytes> entries{};

  void fields(auto& f) {
    f.number(serial).number(previous, kHighestNumber).number(previous_term, kHighestNumber);
    f.number(committed).number(offset).flag(more);
    f.bins(entries, limits::kFrameBytes, limits::kFrameBytes);
  }
};

// If accepted, the log is synced up to `index`. Otherwise the primary should go back to there.
struct AppendReply {
  std::uint64_t serial = 0;
  bool accepted = false;
  Index previous = 0;  // Append::previous.
  Index index = 0;
  std::uint64_t offset = 0;  // The bytes that have arrived of the entry after `index`.

  void fields(auto& f) {
    f.number(serial).flag(accepted).number(previous).number(index, kHighestNumber).number(offset);
  }
};

struct VoteRequest {
  enum class Why : std::uint8_t { kPreVote, kElection, kTransfer };
  Why why = Why::kPreVote;  // A pre-vote asks about the term after Head::term.
  Index last = 0;
  Term last_term = 0;

  void fields(auto& f) {
    f.number(why, static_cast<std::uint64_t>(Why::kTransfer)).number(last).number(last_term);
  }
};

struct VoteReply {
  bool pre_vote = false;
  Term asked_in = 0;  // Head::term of the request.
  bool granted = false;
  NodeId primary{};  // The host whose heartbeats the sender receives, or zero.

  void fields(auto& f) { f.flag(pre_vote).number(asked_in).flag(granted).id(primary); }
};

// The primary has given up its lease, and the receiver is to stand for election at once.
struct TakeOver {
  void fields(auto& /*f*/) {}
};

// The receiver is to stop.
struct RemovalNotice {
  enum class Why : std::uint8_t { kRemoved, kReplaced, kDissolved, kSuperseded, kDiverged };
  Why why = Why::kRemoved;

  void fields(auto& f) { f.number(why, static_cast<std::uint64_t>(Why::kDiverged)); }
};

// A copy is a series of entries, each cut into pieces. The last entry is a Config.
struct CopyPiece {
  std::uint64_t copy = 0;    // Ascends within a term.
  std::uint64_t number = 0;  // From 0.
  Bytes bytes{};
  bool more = false;  // The entry continues in the next piece.
  Index end = 0;      // In the last piece: the index of the log that the copy has reached.

  void fields(auto& f) {
    f.number(copy).number(number).bin(bytes, limits::kFrameBytes).flag(more);
    f.number(end, kHighestNumber);
  }
};

// Tests a link. The set's node passes the probes that it receives to its host, and sends no answer.
struct Probe {
  enum class Way : std::uint8_t { kToHost, kToNodeControl, kToNodeData };
  Way way = Way::kToHost;
  Nanos sent{};  // By the sender's clock.
  Bytes padding{};

  void fields(auto& f) {
    f.number(way, static_cast<std::uint64_t>(Way::kToNodeData)).span(sent);
    f.bin(padding, limits::kFrameBytes);
  }
};

struct ProbeReply {
  Nanos sent{};  // Probe::sent.
  ClockReading clock{};

  void fields(auto& f) { f.span(sent).one(clock); }
};

// Append only: the positions are part of the protocol.
using Body = std::variant<Heartbeat, HeartbeatReply, Append, AppendReply, VoteRequest, VoteReply,
                          TakeOver, RemovalNotice, CopyPiece, CopyProgress, Probe, ProbeReply>;

struct Message {
  Head head;
  Body body;
};

Bytes encode(Message message);
// `in` is positioned after the kind. Returns nothing for an unknown type, or if `in` has failed.
std::optional<Message> decode(wire::Reader& in);
wire::Lane lane_of(const Body& body);

}  // namespace headrace::replica
