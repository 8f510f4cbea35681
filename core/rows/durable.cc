#include "headrace/durable.h"

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace {

std::string_view to_string(RowState state) {
  if (state == RowState::kPending) return "PENDING";
  return state == RowState::kSent ? "SENT" : "DEAD";
}

Result<RowState> parse_row_state(std::string_view text) {
  for (const auto state : {RowState::kPending, RowState::kSent, RowState::kDead}) {
    if (plain_name(text) == plain_name(to_string(state))) return state;
  }
  return fail(Code::kInvalid, "state " + shown(text) + ": give PENDING, SENT or DEAD");
}

Value to_value(const Stored& stored) {
  return {{"id", stored.id.hex()},
          {"level", to_string(stored.level)},
          {"destinations", stored.destinations},
          {"routed", stored.routed},
          {"repeated", stored.repeated}};
}

Value to_value(const OutboxInfo& info) {
  Value::Array destinations;
  for (const DestinationInfo& of : info.destinations) {
    ParamSet one;
    one.set("label", of.label()).set("name", of.name).set("node", of.node.hex());
    one.set("node_name", of.node_name).set("inbox", of.inbox).set("topic", of.topic);
    one.set("paused", of.paused).set("why", of.why).set("pending", of.pending);
    one.set("pending_bytes", of.pending_bytes);
    one.set("oldest",
            of.oldest ? Value(std::chrono::duration<double>(*of.oldest).count()) : Value());
    one.set("attempts", of.attempts).set("dead", of.dead).set("sent", of.sent);
    one.set("dropped", of.dropped).set("unreadable", of.unreadable).set("skipped", of.skipped);
    one.set("backlog_percent", of.backlog_percent);
    destinations.emplace_back(one.set("diverged", of.diverged).set("lost", of.lost));
  }
  ParamSet topics;
  for (const auto& [topic, count] : info.unmatched_topics) topics.set(topic, count);
  return {{"running", info.running},
          {"held", info.held},
          {"unrouted", info.unrouted},
          {"destinations", destinations},
          {"no_destination", info.no_destination},
          {"unmatched", info.unmatched},
          {"unmatched_percent", info.unmatched_percent},
          {"unmatched_topics", topics}};
}

Value to_value(const OutboxRow& row) {
  ParamSet all, headers;
  for (const auto& [name, text] : row.headers) headers.set(name, text);
  all.set("destination", row.destination)
      .set("number", row.number)
      .set("state", to_string(row.state));
  all.set("attempts", row.attempts).set("error", row.error).set("id", row.id.hex());
  all.set("topic", row.topic)
      .set("time", row.time)
      .set("params", row.params)
      .set("headers", headers);
  all.set("payload_bytes", row.payload_bytes);
  return all.set("payload",
                 row.payload.size() == row.payload_bytes ? Value(Blob{row.payload}) : Value());
}

}  // namespace headrace
