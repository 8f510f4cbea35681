#include "nodes/control/metrics.h"

#include <optional>

#include "core/base/utf8.h"
#include "nodes/control/member_survey.h"

namespace headrace {
namespace {

// A running member is preferred, because a node that restarts without a data directory leaves a
// dead member of the same name behind.
Result<NodeId> member_named(const std::vector<Member>& members, std::string_view name_or_id) {
  const auto id = NodeId::parse(name_or_id);
  std::optional<NodeId> running, offline;
  for (const Member& member : members) {
    if (member.name != name_or_id && id != member.id) continue;
    if (member.state != "alive" && member.state != "suspect") {
      offline = member.id;
    } else if (!running) {
      running = member.id;
    } else {
      return fail(Code::kInvalid, "several nodes have the name " + shown(name_or_id) +
                                      "; give an ID from `headrace members`");
    }
  }
  if (running) return *running;
  if (offline) return *offline;
  return fail(Code::kNotFound,
              "no member has the name or ID " + shown(name_or_id) + "; see `headrace members`");
}

}  // namespace

Result<std::vector<Metric>> read_metrics(const std::shared_ptr<CallTarget>& target,
                                         std::string_view node, Millis timeout) {
  if (node.empty()) return ask(*target, call::ReadMetrics{}, timeout);
  const auto members = control::members_including({target, timeout}, [&](const Member& one) {
    return one.name == node || one.id.hex() == node;
  });
  if (!members) return fail(members.error());
  const auto id = member_named(*members, node);
  if (!id) return fail(id.error());
  return ask(*target, call::ReadMetrics{*id}, timeout);
}

}  // namespace headrace
