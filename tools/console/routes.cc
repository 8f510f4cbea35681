#include "tools/console/routes.h"

namespace headrace::console {

Routes all_routes() {
  Routes routes;
  add_status_routes(routes);
  add_activity_routes(routes);
  add_history_routes(routes);
  add_host_routes(routes);
  add_tail_routes(routes);
  add_job_routes(routes);
  add_durable_routes(routes);
  add_schedule_routes(routes);
  return routes;
}

}  // namespace headrace::console
