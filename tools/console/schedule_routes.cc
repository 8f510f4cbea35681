// The routes for schedules.
#include "core/call/schedule_value.h"
#include "tools/cli/jobs/schedule_command.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

Result<Json> schedule_answer(const Result<ScheduleInfo>& info) {
  return info.map([](const ScheduleInfo& one) { return cli::to_json(schedule_value(one)); });
}

Result<Json> list_all_schedules(const Request& request) {
  const auto survey = request.survey().value();
  const auto& schedules = survey->schedules;
  if (!schedules) {
    return fail(Code::kUnreachable,
                "no node has listed the schedules; check that a node with a data directory is "
                "running");
  }
  Json listed = Json::array();
  for (const ScheduleInfo& one : *schedules) listed.push_back(cli::to_json(schedule_value(one)));
  return Json{{"schedules", std::move(listed)}};
}

}  // namespace

void add_schedule_routes(Routes& routes) {
  routes.get("/api/schedules", {}, list_all_schedules);
  routes.get("/api/schedule", {"name"}, [](const Request& request) {
    return schedule_answer(
        request.client().schedules().show(request.required("name").value(), request.timeout()));
  });
  routes.post("/api/schedule/run", {"name"}, [](const Request& request) {
    const auto run = request.client().schedules().run(request.required("name").value());
    return run.map(cli::schedule_run_json);
  });
  routes.post("/api/schedule/suspend", {"name"}, [](const Request& request) {
    return schedule_answer(request.client().schedules().suspend(request.required("name").value()));
  });
  routes.post("/api/schedule/resume", {"name"}, [](const Request& request) {
    return schedule_answer(request.client().schedules().resume(request.required("name").value()));
  });
}

}  // namespace headrace::console
