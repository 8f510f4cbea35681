#include "core/peer/version_refusal.h"

#include <utility>

#include "core/base/utf8.h"
#include "core/router/hello_refusal.h"
#include "core/wire/leaf.h"

namespace headrace {
namespace {

// The receiver shows this text after words such as "the node refuses, because".
std::string refusal_for(const RefusedPeer& peer) {
  return wire::version_conflict("it", wire::Release::own(), "this program", peer.release);
}

void read_from_client(NodeContext& node, BytesView route, BytesView message, RefusedPeer& peer) {
  const auto hello = read_client_hello(message);
  if (!hello) return;
  if (peer.name.empty()) peer.name = printable(hello->user);
  const Error why{Code::kUnreachable, refusal_for(peer)};
  node.turn.act(SendClient{Bytes(route), hello_refusal(hello->call, why)});
}

void read_from_leaf(NodeContext& node, BytesView route, BytesView message, RefusedPeer& peer) {
  const auto decoded = wire::decode_leaf(message);
  const auto* ping = decoded ? std::get_if<wire::LeafPing>(&*decoded) : nullptr;
  if (ping == nullptr) return;
  const wire::LeafAck refusal{.token = ping->token, .refusal = refusal_for(peer)};
  node.turn.act(SendClient{Bytes(route), wire::encode_leaf(refusal)});
}

// At a leaf.
void read_from_dialled_node(NodeContext& node, BytesView message, RefusedPeer& peer) {
  const auto decoded = wire::decode_leaf(message);
  if (const auto* ack = decoded ? std::get_if<wire::LeafAck>(&*decoded) : nullptr)
    peer.endpoint = node.membership.on_other_version(ack->token);
}

void read_from_node(NodeContext& node, BytesView message, RefusedPeer& peer) {
  const auto decoded = wire::decode_member(message);
  if (!decoded) return;
  const auto reject = [&](std::uint64_t round, const std::string& endpoint) {
    peer.endpoint = printable(endpoint);
    const wire::Reject refusal{round, wire::RejectReason::kVersion, refusal_for(peer)};
    node.turn.act(SendEndpoint{endpoint, wire::encode_member(refusal), peer.id});
  };
  if (const auto* hello = std::get_if<wire::Hello>(&*decoded)) {
    peer.name = printable(hello->self.about->name);
    peer.may_have_store = hello->self.about->has_store;
    reject(hello->round, hello->self.about->control_endpoint);
  } else if (const auto* ping = std::get_if<wire::Ping>(&*decoded)) {
    reject(0, ping->endpoint);  // The sender knows this node from before a restart.
  } else if (const auto* refusal = std::get_if<wire::Reject>(&*decoded)) {
    peer.endpoint = node.membership.on_other_version(refusal->round);
    peer.may_have_store |= !peer.endpoint.empty();  // A seed or a remembered store.
    // A node that states no version logs the refusals that it gets, but not those that it sends.
    if (peer.release.protocol == 0 && !peer.endpoint.empty()) reject(0, std::string(peer.endpoint));
  }
}

}  // namespace

void refuse_other_version(NodeContext& node, wire::Lane lane, BytesView route,
                          const IdentityPtr& identity, const FindAddress& address,
                          wire::FrameReader& frame) {
  using Kind = RefusedPeer::Kind;
  const wire::FrameHead& head = frame.head();
  // Every peer greets on the control lane. Its other frames may be meant for an earlier node here.
  const bool is_for_other = !head.receiver.is_zero() && head.receiver != node.config.id;
  if (lane != wire::Lane::kControl || is_for_other || node.membership.left()) return;
  RefusedPeer peer{.release = frame.release(), .last_seen = node.turn.mono};
  if (route.empty() || node.config.is_leaf()) {
    peer.id = head.sender;
    if (const MemberRecord* member = node.membership.find(peer.id)) {
      peer.name = printable(member->about().name);
      peer.may_have_store = member->about().has_store;
    }
  } else {
    // A leaf's ID would tell nobody where to look.
    peer.kind = head.sender.is_zero() ? Kind::kClient : Kind::kLeaf;
    if (identity) peer.name = printable(identity->name);
    if (address) peer.endpoint = printable(address());
  }
  while (const auto message = frame.next()) {
    if (peer.kind == Kind::kClient) {
      read_from_client(node, route, *message, peer);
    } else if (peer.kind == Kind::kLeaf) {
      read_from_leaf(node, route, *message, peer);
    } else if (node.config.is_leaf()) {
      read_from_dialled_node(node, *message, peer);
    } else {
      read_from_node(node, *message, peer);
    }
  }
  if (node.refused.add(peer))
    node.turn.note(LogCode::error("member.other_version"), peer.conflict("this node"));
  if (peer.kind != Kind::kNode) return;
  if (auto cause = node.refused.as_cause(node.turn.mono, peer.id); !cause.empty())
    node.turn.act(NodeRefused{std::move(cause)});
}

}  // namespace headrace
