#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

Json or_null(const std::optional<WallTime>& time) {
  return time ? Json(format_rfc3339(*time)) : Json(nullptr);
}

Json or_null(const std::string& text) { return text.empty() ? Json(nullptr) : Json(text); }

template <typename Tag>
Json or_null(const std::optional<Id128<Tag>>& id) {
  return id ? Json(id->hex()) : Json(nullptr);
}

Json or_null(const std::optional<JobProgress>& of) {
  return of ? Json{{"done", of->done}, {"total", of->total}, {"eta", or_null(of->eta)}} : Json(nullptr);
}

}  // namespace

Json to_json(const JobInfo& info) {
  return {{"id", info.id.hex()},
          {"topic", info.topic},
          {"queue", info.queue},
          {"state", to_string(info.state)},
          {"level", to_string(info.level)},
          {"priority", info.priority},
          {"attempt", info.attempt},
          {"max_attempts", info.max_attempts == kUnlimited ? Json(nullptr) : Json(info.max_attempts)},
          {"deliveries", info.deliveries},
          {"owner", info.owner.hex()},
          {"consumer", info.consumer ? Json(info.consumer->hex()) : Json(nullptr)},
          {"added", format_rfc3339(info.added)},
          {"not_before", or_null(info.not_before)},
          {"started", or_null(info.started)},
          {"finished", or_null(info.finished)},
          {"result", info.result ? to_json(*info.result) : Json(nullptr)},
          {"error", info.error.empty() ? Json(nullptr) : Json(info.error)},
          {"errors", info.errors},
          {"traceback", info.traceback.empty() ? Json(nullptr) : Json(info.traceback)},
          {"params", info.params ? to_json(*info.params) : Json(nullptr)},
          {"kept", to_json(info.kept)},
          {"payload_bytes", info.payload_bytes},
          {"added_by", or_null(info.added_by)},
          {"by_client", info.by_client},
          {"key", or_null(info.key)},
          {"unique", or_null(info.unique)},
          {"title", or_null(info.title)},
          {"tags", info.tags},
          {"expires", or_null(info.expires)},
          {"progress", or_null(info.progress)},
          {"log", info.log},
          {"log_dropped", info.log_dropped},
          {"probation", info.probation},
          {"crashes", info.crashes},
          {"stopping", info.stopping},
          {"retry_of", or_null(info.retry_of)},
          {"retried_as", or_null(info.retried_as)},
          {"why", or_null(info.why)}};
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
                                : Json(nullptr)}};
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

}  // namespace headrace::cli
