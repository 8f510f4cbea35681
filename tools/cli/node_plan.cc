#include "tools/cli/node_plan.h"

#include <utility>

#include "nodes/runtime/setup.h"
#include "tools/cli/database_options.h"
#include "tools/cli/node_options.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"

namespace headrace::cli {

Result<NodePlan> read_plan(Options& options) {
  auto typed_databases = options.all("database");  // before the file adds its own
  auto file = read_config(options);
  if (!file) return fail(file.error());
  auto chosen = node_options(options);
  if (!chosen) return fail(chosen.error());
  const auto drain = read_worker(options, *chosen);
  if (!drain) return fail(drain.error());
  auto relays = relays_of(options, *file);
  if (!relays) return fail(relays.error());
  const auto checked = runtime::make_setup(*chosen, {});
  if (!checked) return fail(checked.error());
  return NodePlan{.file = std::move(*file),
                  .node = std::move(*chosen),
                  .data = checked->options.data,
                  .drain = *drain,
                  .relays = std::move(*relays),
                  .typed_databases = std::move(typed_databases),
                  .any_port = !options.has("listen")};
}

Result<Node> open_planned(const NodePlan& plan, runtime::Service service) {
  const runtime::InternalOptions internal{.service = std::move(service), .log = plan.log};
  auto node = plan.node;
  auto opened = runtime::open_node(node, internal);
  if (opened || !plan.any_port || opened.error().code != Code::kInUse) return opened;
  // It was the data directory that is in use, if this fails likewise.
  auto endpoint = transport::Endpoint::parse(node.listen).value();
  endpoint.port = 0;
  node.listen = endpoint.text();
  return runtime::open_node(std::move(node), internal);
}

}  // namespace headrace::cli
