// Values and frames for the tests of core/client, which run in virtual time and without sockets.
#pragma once

#include <vector>

#include "core/base/check.h"
#include "core/client/open_call.h"
#include "core/wire/call.h"
#include "core/wire/kinds.h"

namespace headrace::client::testing {

inline constexpr MonoTime kStart{std::chrono::hours{1}};

inline MonoTime at_ms(Millis::rep millis) { return kStart + Millis{millis}; }
inline NodeId id_of(std::uint64_t number) { return NodeId::from_halves(7, number); }

// A node that stores its jobs at node `owner`.
inline Greeting node_with_owner(std::uint64_t id, std::uint64_t owner) {
  Greeting node{id_of(id), 1, "n" + std::to_string(id), "default", "data", true};
  node.owner = id_of(owner);
  if (owner != id) node.owner_name = "n" + std::to_string(owner);
  return node;
}
inline Greeting single_disk(std::uint64_t id) { return node_with_owner(id, id); }
inline Greeting set_host(std::uint64_t id) {
  Greeting node = node_with_owner(id, 100);
  node.owner_is_set = true;
  return node;
}

inline Request add_request(MonoTime deadline = kNever, bool joins = false) {
  call::AddJobs add;
  add.jobs.emplace_back().topic = "work";
  return {.call = std::move(add), .deadline = deadline, .joins = joins};
}

struct SentCall {
  wire::Kind kind{};
  std::uint64_t number = 0;
  NodeId receiver{};
  call::AddJobs add{};  // Empty unless the call is an add.
  call::Hello hello{};  // Empty unless the call is a hello.
  call::Publish event{};
};

// Empties the lane, and returns its calls without the signs of life.
inline std::vector<SentCall> take_calls(wire::FrameBuilder& lane) {
  std::vector<SentCall> calls;
  while (!lane.empty()) {
    const Bytes frame = lane.take();
    wire::FrameReader reader(frame);
    while (const auto message = reader.next()) {
      wire::Reader in(*message);
      in.array(UINT32_MAX);
      const auto kind = static_cast<wire::Kind>(in.u64());
      if (kind == wire::Kind::kClientAlive || kind == wire::Kind::kBlob) continue;
      SentCall& sent = calls.emplace_back(SentCall{kind, in.u64(), reader.head().receiver});
      if (kind == call::AddJobs::kKind) HEADRACE_CHECK(call::Get::rest(in, sent.add, nullptr));
      if (kind == call::Hello::kKind) HEADRACE_CHECK(call::Get::rest(in, sent.hello, nullptr));
      if (kind == call::Publish::kKind) HEADRACE_CHECK(call::Get::rest(in, sent.event, nullptr));
    }
  }
  return calls;
}

inline Bytes body_of(const Answer& answer) { return call::to_body(answer, {}).value(); }

inline Bytes answer_frame(const NodeId& from, std::uint64_t number, const Answer& answer) {
  const Bytes body = body_of(answer);
  Bytes message;
  encode(message, wire::AnswerMessage{number, 0, {}, {body, 0}});
  wire::FrameBuilder frame({.sender = from});
  frame.append(message);
  return frame.take();
}

inline Error error_of(const Completion& completion) {
  HEADRACE_CHECK(completion.answer && !*completion.answer);
  return completion.answer->error();
}

}  // namespace headrace::client::testing
