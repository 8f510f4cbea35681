#include "tools/cli/json.h"

#include "core/call/job/job_value.h"

namespace headrace::cli {

Json to_json(const JobInfo& info) {
  Json json = Json::object();
  for (const auto& [name, value] : to_value(info)) json[name] = to_json(value);
  return json;
}

Json to_json(const Member& member) {
  Json tags = Json::object();
  for (const auto& [name, value] : member.tags) tags[name] = value;
  return {{"id", member.id.hex()},
          {"name", member.name},
          {"state", member.state},
          {"endpoint", member.endpoint},
          {"incarnation", member.incarnation},
          {"tags", std::move(tags)},
          {"endpoints", {member.endpoint, member.data_endpoint}},
          {"advert_version", member.advert_version},
          {"since", format_rfc3339(member.since)},
          {"round_trip_us", member.round_trip ? Json(member.round_trip->count()) : Json(nullptr)},
          {"clock_skew_ms", member.clock_skew
                                ? Json(static_cast<double>(member.clock_skew->count()) / 1'000)
                                : Json(nullptr)},
          {"security", member.security},
          {"key", member.key.empty() ? Json(nullptr) : Json(member.key)},
          {"revoked", member.revoked},
          {"leaf", member.leaf},
          {"credential", member.credential},
          {"host", member.host},
          {"version", member.version},
          {"has_store", member.has_store},
          {"draining", member.draining}};
}

Json to_json(const Reply& reply) {
  return {{"params", to_json(reply.params)},
          daemon::payload_member(reply.payload),
          {"node", reply.node.hex()},
          {"error", reply.error.empty() ? Json(nullptr) : Json(reply.error)}};
}

Json to_json(const RegistrationInfo& registration) {
  const auto number = [](const auto& value) { return value ? Json(*value) : Json(nullptr); };
  return {{"id", registration.id},
          {"topic", registration.topic},
          {"sink", registration.sink},
          {"aside", registration.aside},
          {"where", registration.where},
          {"group", registration.group},
          {"overflow", to_string(registration.overflow)},
          {"queue", number(registration.queue)},
          {"offered", registration.offered},
          {"acted", registration.acted},
          {"failed", registration.failed},
          {"dropped", registration.dropped},
          {"left", number(registration.left)}};
}

Json error_json(const Error& error) {
  return {{"error", {{"code", code_name(error.code)}, {"message", error.message}}}};
}

}  // namespace headrace::cli
