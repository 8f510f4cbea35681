// TestClient: a client of a node in a PeerWorld.
#pragma once

#include "core/wire/blob.h"
#include "core/wire/call.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {

// A client with an identity, which makes its calls at one node.
class TestClient {
 public:
  TestClient(PeerWorld& world, TestPeer& node, IdentityPtr who)
      : world_(world), node_(node), who_(std::move(who)) {}

  void send(const Bytes& message) {
    const auto frame =
        std::make_shared<const Bytes>(PeerWorld::framed(world_.client_head(node_), {message}));
    node_.peer->on_frame(world_.now, wire::Lane::kControl, name_, *frame, frame, who_);
    world_.settle();
  }

  // Sends a large payload in pieces, as a real client does.
  void begin(call::Any call) {
    node_.to_clients[name_].clear();
    Bytes message;
    call::encode(message, world_.next_call(), call, false, [this](BytesView payload) {
      const auto blob = world_.next_call();
      wire::cut_blob(blob, payload, limits::kChunkBytes, [this](const Bytes& one) { send(one); });
      return blob;
    });
    send(message);
  }

  bool is_answered() const { return !node_.to_clients[name_].empty(); }

  // Returns the body of the answer to the last call.
  Result<Bytes> answer() const {
    REQUIRE(is_answered());
    wire::Reader in(node_.to_clients[name_].back());
    in.array(64);
    REQUIRE(in.u64() == number(wire::Kind::kAnswer));
    wire::AnswerMessage reply;
    REQUIRE(decode(in, reply));
    if (reply.code != 0) return fail(static_cast<Code>(reply.code), std::string(reply.message));
    return Bytes(reply.body.inlined);
  }

  Result<Bytes> ask(call::Any call) {
    begin(std::move(call));
    return answer();
  }

  Error refusal(call::Any call) {
    const auto answered = ask(std::move(call));
    REQUIRE_FALSE(answered);
    return answered.error();
  }

 private:
  PeerWorld& world_;
  TestPeer& node_;
  IdentityPtr who_;
  Bytes name_ = "client-" + std::to_string(world_.next_call());
};

}  // namespace headrace
