// The routes for durable events. The console's node forwards each call to the node that stores the
// events.
#include <algorithm>

#include "core/base/utf8.h"
#include "core/rows/hosts.h"
#include "headrace/limits/console.h"
#include "nodes/control/outbox_at.h"
#include "tools/cli/events/outbox_survey.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

using OutboxVerb = call::ChangeOutbox::How;

// Fails if the outbox of the node cannot be reached.
Result<NodeId> outbox_address(const status::SurveyedNode& node) {
  const Member& member = node.member;
  if (!member.has_store) {
    return fail(Code::kNoStore,
                "node " + member.name + " has no data directory, so it stores no durable events");
  }
  if (!is_live(member)) return fail(Code::kUnreachable, "node " + member.name + " is offline");
  if (node.silent || !node.report)
    return fail(Code::kUnreachable, "node " + member.name + " does not answer");
  return member.id;
}

Result<NodeId> requested_outbox(const Request& request) {
  const auto name = request.required("node").value();
  const auto survey = request.survey().value();
  std::vector<Member> members;
  for (const auto& node : survey->nodes) members.push_back(node.member);
  const NodeId id = find_member(members, name).value().id;
  const auto id_of = [](const status::SurveyedNode& node) { return node.member.id; };
  return outbox_address(*std::ranges::find(survey->nodes, id, id_of));
}

// Row numbers and counts belong to one stream or inbox, so a plain NAME is refused.
Result<std::string> requested_destination(const Request& request) {
  auto destination = request.required("destination").value();
  if (destination.find_first_of("@/") != std::string::npos) return destination;
  return fail(Code::kInvalid,
              "invalid destination " + shown(destination) + ": give NAME@NODE or NAME/inbox");
}

Result<Json> list_outboxes(const Request& request) {
  const auto survey = request.survey().value();
  std::vector<cli::NodeOutbox> all;
  for (const auto& node : survey->nodes) {
    if (!node.member.has_store) continue;
    all.push_back({node.member, outbox_address(node).map([&](NodeId) { return node.outbox; })});
  }
  for (const OwnerInfo& owner : survey->owners) {
    const auto is_owner = [&](const cli::NodeOutbox& one) { return one.node.id == owner.id; };
    if (std::ranges::any_of(all, is_owner)) continue;
    Member gone;
    gone.id = owner.id;
    gone.name = owner.name;
    all.push_back({gone, fail(Code::kUnreachable, "node " + owner.name + " is offline")});
  }
  std::ranges::stable_sort(all, {}, [](const cli::NodeOutbox& one) { return one.node.name; });
  Json nodes = Json::array();
  for (const auto& one : all) nodes.push_back(cli::node_outbox_json(one));
  return Json{{"nodes", std::move(nodes)}};
}

RowFilter requested_rows(const Request& request) {
  RowFilter filter;
  filter.destination = requested_destination(request).value();
  if (request.has("state")) filter.state = parse_row_state(request.text("state")).value();
  return filter;
}

Result<Json> list_outbox_rows(const Request& request) {
  RowFilter filter = requested_rows(request);
  filter.after = request.number("after", 0, 0, INT64_MAX).value();
  const auto limit = request.number("limit", 25, 1, limits::kConsoleOutboxRows).value();
  filter.limit = limit + 1;  // The extra row shows whether another page follows.
  const auto at = requested_outbox(request).value();
  auto rows = control::outbox_rows({request.target(), request.timeout()}, at, filter).value();
  const bool more = rows.size() > limit;
  if (more) rows.pop_back();
  Json listed = Json::array();
  for (const OutboxRow& row : rows) listed.push_back(cli::to_json(to_value(row)));
  return Json{{"rows", std::move(listed)}, {"next", more ? Json(rows.back().number) : Json()}};
}

// A search by ID alone would read the whole backlog, so the row's number says where to look.
Result<Json> show_outbox_row(const Request& request) {
  if (const auto given = request.required("number"); !given) return fail(given.error());
  const auto number = request.number("number", 0, 1, INT64_MAX).value();
  RowFilter filter = requested_rows(request);
  filter.after = number - 1;
  filter.limit = 1;
  const auto at = requested_outbox(request).value();
  const control::Line ask{request.target(), kLongCallTimeout};
  auto rows = control::outbox_rows(ask, at, filter).value();
  const auto found = [&] { return !rows.empty() && rows.front().number == number; };
  if (found()) {
    filter.id = rows.front().id;  // Only a filter with an ID returns the payload.
    rows = control::outbox_rows(ask, at, filter).value();
  }
  if (found()) return cli::to_json(to_value(rows.front()));
  return fail(Code::kNotFound, filter.destination + " has no " +
                                   std::string(to_string(filter.state)) + " event with number " +
                                   std::to_string(number) + "; list its events again");
}

Handler dead_letter_change(OutboxVerb how, const char* done) {
  return [=](const Request& request) -> Result<Json> {
    if (request.has("id") == request.has("count")) {
      return fail(Code::kInvalid,
                  "give either `id` for one dead letter, or `count` for the oldest dead letters");
    }
    call::ChangeOutbox change{.how = how};
    change.destination = requested_destination(request).value();
    if (request.has("id")) change.id = EventId::parse(request.text("id")).value();
    change.most = request.number("count", 0, 1, INT64_MAX).value();
    change.at = requested_outbox(request).value();
    const control::Line ask{request.target(), kLongCallTimeout};
    const auto count = control::ask_outbox_change(ask, std::move(change)).value();
    return Json{{done, count}};
  };
}

Handler outbox_delivery_change(OutboxVerb how, const char* done) {
  return [=](const Request& request) -> Result<Json> {
    call::ChangeOutbox change{.how = how};
    if (how != OutboxVerb::kStart) change.destination = requested_destination(request).value();
    change.at = requested_outbox(request).value();
    return control::ask_outbox_change({request.target(), kLongCallTimeout}, std::move(change))
        .map([&](std::uint64_t) {
          return Json{{done, true}};
        });
  };
}

}  // namespace

void add_durable_routes(Routes& routes) {
  routes.get("/api/durable", {}, list_outboxes);
  routes.get("/api/durable/rows", {"node", "destination", "state", "after", "limit"},
             list_outbox_rows);
  // A payload can have 16 MiB, which the cache should not keep.
  routes.get_uncached("/api/durable/row", {"node", "destination", "state", "number"},
                      show_outbox_row);
  routes.post("/api/durable/retry", {"node", "destination", "id", "count"},
              dead_letter_change(OutboxVerb::kRetry, "retried"));
  routes.post("/api/durable/discard", {"node", "destination", "id", "count"},
              dead_letter_change(OutboxVerb::kDiscard, "discarded"));
  routes.post("/api/durable/pause", {"node", "destination"},
              outbox_delivery_change(OutboxVerb::kPause, "paused"));
  routes.post("/api/durable/resume", {"node", "destination"},
              outbox_delivery_change(OutboxVerb::kResume, "resumed"));
  routes.post("/api/durable/start", {"node"},
              outbox_delivery_change(OutboxVerb::kStart, "started"));
}

}  // namespace headrace::console
