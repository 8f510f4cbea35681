#include "tools/cli/node_declarations.h"

#include <filesystem>

#include "tools/cli/queue_report.h"

namespace headrace::cli {

Result<void> declare_queues(const Node& node, const daemon::NodeFile& file, bool replace,
                            const Log& log) {
  for (auto [name, wanted] : file.queues) {
    auto has = node.queues().declare(name, wanted, replace);
    if (!has) return fail(has.error());
    for (const auto* state : {"suspended", "draining"}) has->erase(state), wanted.erase(state);
    if (options_text(*has) == options_text(wanted)) continue;
    log(LogCode::warning("daemon.queue_options_differ"),
        "queue " + name +
            " keeps the cluster's options (pass --set to apply the file's); the cluster has:" +
            options_text(*has) + "; the file says:" + options_text(wanted));
  }
  return {};
}

Result<void> declare_schedules(const Node& node, const Options& options,
                               const daemon::NodeFile& file, const Log& log) {
  if (!options.has("config")) return {};
  // Links are not followed: one may lead to each new version of the file.
  std::error_code unknown;
  const auto path = std::filesystem::absolute(options.text("config"), unknown).lexically_normal();
  if (unknown) return fail(Code::kInvalid, "option --config: " + unknown.message());
  const auto declared = node.schedules().declare_file(path.string(), file.schedules);
  if (declared) return {};
  const auto why = "the schedules of " + path.string() + ": " + declared.error().message;
  if (!file.schedules.empty()) return fail(declared.error().code, why);
  log(LogCode::warning("daemon.schedules_not_removed"), why);
  return {};
}

}  // namespace headrace::cli
