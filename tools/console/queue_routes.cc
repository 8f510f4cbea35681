// The routes for queues.
#include "core/queue/queue_spec.h"
#include "core/value/value_codec.h"
#include "nodes/control/fan_out_calls.h"
#include "tools/console/job_routes.h"

namespace headrace::console {
namespace {

Result<Json> list_all_queues(const Request& request) {
  const auto survey = request.survey().value();
  return cli::to_json(to_value(control::list_queues(request.fan_out(*survey)).value()));
}

Result<Json> show_one_queue(const Request& request) {
  const auto name = request.required("name").value();
  const auto survey = request.survey().value();
  const auto found = control::show_queue(request.fan_out(*survey), name).value();
  auto report = cli::to_json(to_value(found));
  auto json = std::move(report["queues"][0]);
  json["away"] = std::move(report["away"]);
  json["names"] = Json::object();
  std::vector<Member> members;  // The survey also has the leaves of other stores.
  members.reserve(survey->nodes.size());
  for (const auto& node : survey->nodes) members.push_back(node.member);
  const cli::JobNodeNames names(members);
  for (const auto& consumer : found.queues.front().consumers) {
    json["names"][consumer.node.hex()] = names.of(consumer.node);
  }
  return json;
}

Result<Json> suspend_one_queue(const Request& request) {
  const auto name = request.required("name").value();
  request.client().queues().suspend(name, kLongCallTimeout).value();
  return Json{{"suspended", name}};
}

Result<Json> resume_one_queue(const Request& request) {
  const auto name = request.required("name").value();
  request.client().queues().resume(name, kLongCallTimeout).value();
  return Json{{"resumed", name}};
}

// The other options decide where jobs wait and in which order, or how long they are kept.
Parameters queue_limit_names() {
  return {"concurrency", "parallel",     "rate",       "max_length",     "hwm",
          "lwm",         "max_attempts", "time_limit", "soft_time_limit"};
}

// Unlike Queues::set(), this call does not create a queue that somebody has just removed.
Result<Json> set_limits_of_queue(const Request& request) {
  call::ChangeQueue change{.how = call::ChangeQueue::How::kAmend,
                           .name = request.required("name").value()};
  job::check_queue_name(change.name).value();
  for (const auto& limit : queue_limit_names()) {
    const auto value = request.text(limit);
    if (!value.empty()) change.options.set(limit, value == "default" ? Value() : Value(value));
  }
  if (change.options.empty())
    return fail(Code::kInvalid, "no limit was given; give at least one, such as 'concurrency'");
  const control::Line ask{request.target(), kLongCallTimeout};
  const auto options = ask(change).and_then(decode_params).value();
  return Json{{"name", change.name}, {"options", cli::to_json(options)}};
}

}  // namespace

void add_queue_routes(Routes& routes) {
  routes.get("/api/queues", {}, list_all_queues);
  routes.get("/api/queue", {"name"}, show_one_queue);
  routes.post("/api/queue/suspend", {"name"}, suspend_one_queue);
  routes.post("/api/queue/resume", {"name"}, resume_one_queue);
  Parameters names = queue_limit_names();
  names.emplace_back("name");
  routes.post("/api/queue/limits", names, set_limits_of_queue);
}

}  // namespace headrace::console
