// What comes of calls (core/call): replies, and events for clients. Structs of views: they live as long as the frame.
//
// A client is answered on the control ROUTER. Its frames name no sender; its routing id says who it is.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/wire/codec.h"
#include "core/wire/job.h"
#include "core/wire/kinds.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::wire {

// A client that has subscriptions or waits says this each second.
struct ClientAlive {
  std::uint64_t subscriptions = 0;  // Their KnownSubscriptions::digest().
};

// Answers a ClientAlive whose digest differs from that of the client's subscriptions at the node.
struct KnownSubscriptions {
  struct One {
    std::uint64_t number = 0;
    std::uint64_t events = 0;   // The events that the node has sent before this message, or has lost.
    std::uint64_t repeats = 0;  // As in call::Subscribe.
    bool awaits_receipt = false;  // The node sends no more until a call::Subscribe names `events`.
  };
  std::vector<One> all;  // By ascending number.

  std::uint64_t digest() const;  // 0 without subscriptions.
};

struct CancelCall {
  std::uint64_t call = 0;
};

struct AnswerMessage {
  std::uint64_t call = 0;
  std::uint8_t code = 0;      // 0: done; else Code
  BytesView message;
  PayloadRef body;            // large ones come as blobs ahead of the reply, on the same lane
  Error::Reason reason{};
};

// The error of an answer whose code is not 0.
Error error_of(const AnswerMessage& reply);

// Why a call has no answer yet. A caller that gives up puts it into its error.
struct WaitCause {
  std::uint64_t call = 0;
  BytesView text;
  bool advances = false;  // The call or its answer is in transit between two nodes.
};

// The evaluator of a client's subscription is missing or has failed.
struct ClientWarning {
  std::uint64_t subscription = 0;
  BytesView text;
};

struct ClientEventMessage {
  std::uint64_t subscription = 0;
  NodeId node;
  EventId id;
  WallTime time{};
  std::uint64_t seq = 0;
  BytesView topic;
  BytesView params;
  PayloadRef payload;
  BytesView headers{};        // encoded, as in EventExtras
};

void encode(Bytes& out, const ClientAlive& alive);
bool decode(Reader& in, ClientAlive& alive);
void encode(Bytes& out, const KnownSubscriptions& known);
bool decode(Reader& in, KnownSubscriptions& known);
void encode(Bytes& out, const CancelCall& cancel);
void encode(Bytes& out, const AnswerMessage& reply);
bool decode(Reader& in, AnswerMessage& reply);
void encode(Bytes& out, const WaitCause& cause);
bool decode(Reader& in, WaitCause& cause);
void encode(Bytes& out, const ClientWarning& warning);
bool decode(Reader& in, ClientWarning& warning);
void encode(Bytes& out, const ClientEventMessage& event);
bool decode(Reader& in, ClientEventMessage& event);

}  // namespace headrace::wire
