#include "core/wire/call.h"

#include "core/base/reason.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {
namespace {

void put(Writer& out, const PayloadRef& payload) { out.bin(payload.inlined).u64(payload.blob); }

PayloadRef read_payload(Reader& in) {
  PayloadRef payload;
  payload.inlined = in.bin(limits::kChunkBytes);
  payload.blob = in.u64();
  return payload;
}

}  // namespace

void encode(Bytes& bytes, const ClientAlive& alive) {
  Writer out(bytes);
  out.array(alive.subscriptions != 0 ? 2 : 1).u64(number(Kind::kClientAlive));
  if (alive.subscriptions != 0) out.u64(alive.subscriptions);
}

bool decode(Reader& in, ClientAlive& alive) {
  alive.subscriptions = in.at_end() ? 0 : in.u64();
  return in.ok();
}

std::uint64_t KnownSubscriptions::digest() const {
  constexpr std::uint64_t kOddFactor = 0x9E37'79B9'7F4A'7C15;
  std::uint64_t digest = 0;
  for (const auto& [number, events, repeats, awaits_receipt] : all) {
    for (const auto part : {number, events, repeats}) digest = (digest + part + 1) * kOddFactor;
    digest += awaits_receipt ? 1 : 0;
  }
  return digest;
}

void encode(Bytes& bytes, const KnownSubscriptions& known) {
  Writer out(bytes);
  out.array(2).u64(number(Kind::kKnownSubscriptions)).array(known.all.size());
  for (const auto& one : known.all)
    out.array(4).u64(one.number).u64(one.events).u64(one.repeats).boolean(one.awaits_receipt);
}

bool decode(Reader& in, KnownSubscriptions& known) {
  for (auto left = in.array(limits::kClientSubscriptions); left > 0 && in.ok(); --left) {
    if (in.array(4) != 4) in.fail();
    known.all.push_back({in.u64(), in.u64(), in.u64(), in.boolean()});
  }
  return in.ok();
}

void encode(Bytes& bytes, const CancelCall& cancel) {
  Writer(bytes).array(2).u64(number(Kind::kCancelCall)).u64(cancel.call);
}

void encode(Bytes& bytes, const WaitCause& cause) {
  Writer out(bytes);
  out.array(4).u64(number(Kind::kWaitCause)).u64(cause.call).bin(cause.text);
  out.boolean(cause.advances);
}

bool decode(Reader& in, WaitCause& cause) {
  cause.call = in.u64();
  cause.text = in.bin(limits::kErrorBytes);
  cause.advances = in.boolean();
  return in.ok();
}

void encode(Bytes& bytes, const ClientWarning& warning) {
  Writer(bytes).array(3).u64(number(Kind::kClientWarning)).u64(warning.subscription).bin(warning.text);
}

bool decode(Reader& in, ClientWarning& warning) {
  warning.subscription = in.u64();
  warning.text = in.bin(limits::kErrorBytes);
  return in.ok();
}

void encode(Bytes& bytes, const AnswerMessage& reply) {
  Writer out(bytes);
  const bool has_reason = reply.reason != Reason::kNone;
  out.array(has_reason ? 7 : 6).u64(number(Kind::kAnswer)).u64(reply.call).u64(reply.code).bin(reply.message);
  put(out, reply.body);
  if (has_reason) out.u64(static_cast<std::uint8_t>(reply.reason));
}

bool decode(Reader& in, AnswerMessage& reply) {
  reply.call = in.u64();
  reply.code = static_cast<std::uint8_t>(in.u64(UINT8_MAX));
  reply.message = in.bin(limits::kErrorBytes);
  reply.body = read_payload(in);
  reply.reason = in.at_end() ? Reason::kNone : static_cast<Reason>(in.u64(UINT8_MAX));
  return in.ok();
}

Error error_of(const AnswerMessage& reply) {
  return {static_cast<Code>(reply.code), std::string(reply.message), reply.reason};
}

void encode(Bytes& bytes, const ClientEventMessage& event) {
  Writer out(bytes);
  out.array(11).u64(number(Kind::kClientEvent)).u64(event.subscription).id(event.node).id(event.id).time(event.time);
  out.u64(event.seq).text(event.topic).bin(event.params);
  put(out, event.payload);
  out.bin(event.headers);
}

bool decode(Reader& in, ClientEventMessage& event) {
  event.subscription = in.u64();
  event.node = in.id<NodeId>();
  event.id = in.id<EventId>();
  event.time = in.time();
  event.seq = in.u64();
  event.topic = in.text(limits::kTopicBytes);
  event.params = in.bin(limits::kParamsBytes);
  event.payload = read_payload(in);
  event.headers = in.bin(limits::kHeadersBytes);
  return in.ok();
}

}  // namespace headrace::wire
