#include "core/replica/messages.h"

#include <utility>

namespace headrace::replica {
namespace {

struct MessageFields {
  Message* message;

  void fields(auto& f) {
    f.one(message->head);
    std::visit([&](auto& body) { body.fields(f); }, message->body);
  }
};

template <std::size_t... Types>
std::optional<Body> empty_body(std::uint64_t type, std::index_sequence<Types...> /*all*/) {
  std::optional<Body> body;
  ((type == Types ? void(body.emplace(std::in_place_index<Types>)) : void()), ...);
  return body;
}

}  // namespace

Bytes encode(Message message) {
  Bytes bytes;
  MessageFields fields{&message};
  call::Put::message(bytes, wire::Kind::kReplica, message.body.index(), fields, nullptr);
  return bytes;
}

std::optional<Message> decode(wire::Reader& in) {
  auto body = empty_body(in.u64(), std::make_index_sequence<std::variant_size_v<Body>>());
  if (!body) return {};
  Message message{{}, std::move(*body)};
  MessageFields fields{&message};
  if (!call::Get::rest(in, fields, nullptr) || !in.ok()) return {};
  return message;
}

wire::Lane lane_of(const Body& body) {
  const auto* probe = std::get_if<Probe>(&body);
  const bool bulk = std::holds_alternative<Append>(body) ||
                    std::holds_alternative<CopyPiece>(body) ||
                    (probe != nullptr && probe->way != Probe::Way::kToNodeControl);
  return bulk ? wire::Lane::kData : wire::Lane::kControl;
}

}  // namespace headrace::replica
