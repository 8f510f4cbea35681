// The kind of each message: the first element of its array. Append only: the numbers are the protocol.
// A node counts kinds that it does not know and passes over them.
#pragma once

#include <cstdint>

namespace headrace::wire {

enum class Kind : std::uint8_t {
  // Membership, control lane.
  kHello = 1,
  kHelloAck = 2,
  kReject = 3,
  kPing = 4,
  kAck = 5,
  kPingRequest = 6,
  kNack = 7,
  kGossip = 8,
  kSyncDigest = 9,
  kSyncNeed = 10,
  kSyncState = 11,
  kLeave = 12,
  kAdvertGet = 13,
  kAdvert = 14,
  kAdvertEdits = 15,

  // Between nodes with a credential, control lane: core/peer/revocation_exchange.h.
  kRevocations = 16,

  // Between the hosts of a replica set: core/replica/messages.h.
  kReplica = 17,

  // To a store, control lane: core/engine/replaced_stores.h.
  kReplacedStore = 18,

  // Windows of job queues.
  kAnnounce = 20,     // owner to consumer, control
  kWindowState = 21,  // consumer to owner, control
  kMark = 22,         // owner to consumer, data
  kWindowOver = 23,   // owner to consumer, control: listed items that were taken back

  // Between a leaf and the nodes that it dials: core/wire/leaf.h.
  kLeafPing = 24,   // from the leaf, both lanes
  kLeafAck = 25,    // to the leaf, control
  kLeafHello = 26,  // from the leaf, control
  kLeafView = 27,   // to the leaf, control

  // A large payload, in pieces that precede the message which names it. Same lane as that message.
  kBlob = 30,

  // Jobs.
  kJobItem = 40,       // owner to consumer, data
  kJobDone = 41,       // consumer to owner, control; data if the result is large
  kJobDoneAck = 42,    // owner to consumer, control
  kJobHandBack = 43,   // consumer to owner, control: will not run these
  kJobClaims = 44,     // consumer to owner, control: what it holds of the owner's earlier lives
  kJobClaimsAck = 45,  // owner to consumer, control
  kJobReport = 46,     // consumer to owner, control; these five stand in core/job/messages.h
  kJobOrder = 47,      // owner to consumer, control; data if it must not pass its job
  kJobRecall = 48,     // owner to consumer, data
  kJobNews = 49,       // owner to who added or runs a job, data
  kJobFence = 50,      // consumer to owner, control

  // What schedules have fired, between nodes with a store; these stand in core/schedule/exchange.h.
  kMarksAsk = 55,   // control
  kMarksTell = 56,  // control; data if it is large

  // Streams; these stand in core/outbox/messages.h.
  kStreamOpen = 60,  // data
  kStreamRows = 61,  // data
  kStreamAck = 62,   // control

  // Events.
  kEvent = 70,      // inside kEventFrame
  kEventGone = 71,  // control: no such registration here any more
  kLaneState = 72,  // control: receiver's window of an event lane
  kLaneMark = 73,   // data
  kLaneQuery = 74,  // control
  kEventFrame = 75, // data: a frame of kEvent messages, and its place in the lane's window
  kNextEvent = 76,  // Inside kEventFrame: an event with the topic of the previous event.
  kPadding = 77,    // Inside kEventFrame: aligns the next payload. Receivers skip it.
  kTally = 78,      // Inside kEventFrame: core/wire/tally.h

  // Calls, whose kinds stand with them in core/call/*_calls.h: 91 to 98, 101 to 119, 124 to 198.
  kAnswer = 90,
  kClientEvent = 99,
  kClientAlive = 100,
  kWaitCause = 199,
  kCallOnBehalf = 200,  // a forwarded call with the identity of its caller: core/router/caller_identity.h
  kCancelCall = 201,
  kClientWarning = 202,
  kLargeAdd = 203,  // An add of a client that is too large for one message: core/call/large_add.h
  kKnownSubscriptions = 204,

  // Shared records, between nodes with a store.
  kSettingDigest = 120,      // control
  kSettingRange = 121,       // what the sender has, and asks for what is newer
  kSettingRecords = 122,     // the answer
  kSettingChanges = 123,     // made just now
};

constexpr std::uint64_t number(Kind kind) { return static_cast<std::uint64_t>(kind); }

}  // namespace headrace::wire
