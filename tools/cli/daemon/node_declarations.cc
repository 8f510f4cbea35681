#include "tools/cli/daemon/node_declarations.h"

#include "core/queue/queue_spec.h"
#include "core/queue/queue_table.h"
#include "tools/cli/jobs/queue_report.h"

namespace headrace::cli {
namespace {

// Each option with a space before it. The state of the queue is left out.
std::string configured_options(ParamSet options) {
  for (const auto* state : {"suspended", "draining"}) options.erase(state);
  return options_text(options);
}

std::string why_queue_is_kept(const std::string& name, const std::string& has,
                              const std::string& wanted) {
  return "queue " + name +
         " keeps the cluster's options (pass --set, or write set = true, to apply the file's); "
         "the cluster has:" +
         has + "; the file says:" + wanted;
}

}  // namespace

Result<void> declare_queues(const Node& node, const daemon::NodeFile& file, bool replace,
                            const Log& log) {
  for (const auto& [name, options] : file.queues) {
    const auto has = node.queues().declare(name, options, replace).map(configured_options);
    if (!has) return fail(has.error());
    if (const auto wanted = configured_options(options); *has != wanted)
      log(LogCode::warning("daemon.queue_options_differ"), why_queue_is_kept(name, *has, wanted));
  }
  return {};
}

Result<std::vector<daemon::ReloadChange>> changed_queues(Node& node, const daemon::NodeFile& file,
                                                         bool replace) {
  using Change = daemon::ReloadChange;
  std::vector<Change> changes;
  for (const auto& [name, options] : file.queues) {
    const auto wanted = job::change_options(name, {}, options).map(configured_options);
    if (!wanted) return fail(wanted.error());
    const auto detail = wanted->empty() ? "default options" : wanted->substr(1);
    const auto stored = node.settings().get(std::string(job::kQueueRecords) + name);
    if (!stored) {
      if (stored.error().code != Code::kNotFound) return fail(stored.error());
      changes.push_back({Change::kAdded, "queue", name, detail});
      continue;
    }
    const auto* before = stored->get_if<ParamSet>();
    const auto has = configured_options(before != nullptr ? *before : ParamSet());
    if (has == *wanted) continue;
    changes.push_back({replace ? Change::kChanged : Change::kKept, "queue", name,
                       replace ? detail : why_queue_is_kept(name, has, *wanted)});
  }
  return changes;
}

Result<void> declare_schedules(const Node& node, const NodePlan& plan, const Log& log) {
  if (plan.config.empty()) return {};
  const auto declared = node.schedules().declare_file(plan.config.string(), plan.file.schedules);
  if (declared) return {};
  const auto why = "the schedules of " + plan.config.string() + ": " + declared.error().message;
  if (!plan.file.schedules.empty()) return fail(declared.error().code, why);
  log(LogCode::warning("daemon.schedules_not_removed"), why);
  return {};
}

}  // namespace headrace::cli
