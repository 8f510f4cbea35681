#include "nodes/daemon/event_json.h"

#include "core/base/utf8.h"

namespace headrace::daemon {

std::pair<const char*, Json> payload_member(const Bytes& payload) {
  if (is_utf8(payload)) return {"payload", payload};
  return {"payload_base64", base64(payload)};
}

Json to_json(const ClientEvent& event) {
  Json headers = Json::object();
  for (const auto& [name, value] : event.headers) headers[name] = value;
  return {{"topic", event.topic},
          {"params", to_json(event.params)},
          payload_member(event.payload),
          {"headers", std::move(headers)},
          {"node", event.node.hex()},
          {"id", event.id.hex()},
          {"time", format_rfc3339(event.time)},
          {"seq", event.seq}};
}

}  // namespace headrace::daemon
