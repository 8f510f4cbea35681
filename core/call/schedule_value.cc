#include "core/call/schedule_value.h"

#include "core/call/job/job_options.h"

namespace headrace {
namespace {

Value span_value(Millis span) { return std::chrono::duration<double>(span).count(); }

template <typename T>
Value list_value(const std::vector<T>& all) {
  return Value::Array(all.begin(), all.end());
}

template <typename Made>
ParamSet content_value(const Made& made) {
  ParamSet row{{"topic", made.topic}, {"params", made.params}};
  if (!made.payload.empty()) row.set("payload_bytes", made.payload.size());
  return row;
}

Value part_value(WallTime time) { return time; }

Value part_value(const JobSpec& job) {
  auto row = content_value(job);
  for (const auto& [name, value] : given_options(job)) row.set(name, value);
  return row;
}

Value part_value(const DurableEvent& event) {
  auto row = content_value(event);
  ParamSet headers;
  for (const auto& [name, text] : event.headers) headers.set(name, text);
  if (!headers.empty()) row.set("headers", std::move(headers));
  if (event.retain) row.set("retain", true);
  if (event.require) row.set("require", *event.require);
  return row;
}

Value part_value(const Declarer& who) {
  return {{"kind", to_string(who.kind)},
          {"source", who.source},
          {"node", who.node.hex()},
          {"node_name", who.node_name}};
}

Value part_value(const Firing& firing) {
  return {
      {"due", firing.due}, {"at", firing.at}, {"id", firing.id.hex()}, {"node", firing.node.hex()}};
}

Value part_value(const ScheduleOutcome& outcome) {
  return {{"job", outcome.job.hex()},
          {"state", to_string(outcome.state)},
          {"added", outcome.added},
          {"finished", outcome.finished}};
}

Value part_value(const ScheduleCounts& counts) {
  return {{"fired", counts.fired},
          {"caught_up", counts.caught_up},
          {"skipped", counts.skipped},
          {"missed", counts.missed},
          {"refused", counts.refused}};
}

template <typename T>
Value part_value(const std::optional<T>& part) {
  return part ? part_value(*part) : Value();
}

}  // namespace

ParamSet schedule_value(const ScheduleInfo& info) {
  const auto& spec = info.spec;
  const bool fires = !info.fires_at.is_zero();
  return {{"name", info.name},
          {"when", list_value(spec.when)},
          {"tz", spec.tz},
          {"job", part_value(spec.job)},
          {"event", part_value(spec.event)},
          {"catch_up", to_string(spec.catch_up)},
          {"overlap", to_string(spec.overlap)},
          {"jitter", span_value(spec.jitter)},
          {"first", part_value(spec.first)},
          {"last", part_value(spec.last)},
          {"failover", spec.failover},
          {"state", to_string(info.state)},
          {"remark", info.remark},
          {"declarer", part_value(info.declarer)},
          {"orphan", info.orphan},
          {"home", info.home.hex()},
          {"home_name", info.home_name},
          {"fires_at", fires ? Value(info.fires_at.hex()) : Value()},
          {"fires_at_name", fires ? Value(info.fires_at_name) : Value()},
          {"next", list_value(info.next)},
          {"last_firing", part_value(info.last)},
          {"outcome", part_value(info.outcome)},
          {"counts", part_value(info.counts)}};
}

}  // namespace headrace
