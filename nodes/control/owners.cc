#include "nodes/control/owners.h"

#include "core/base/utf8.h"

namespace headrace::control {

Result<NodeId> owner_named(const Line& ask, const std::string& name) {
  auto view = ask(call::ViewQueues{});
  if (!view) return fail(view.error());
  auto& owners = view->owners;
  std::erase_if(owners,
                [&](const auto& one) { return one.name != name && NodeId::parse(name) != one.id; });
  if (owners.empty()) {
    return fail(Code::kNotFound, "no store has the name or id " + shown(name) +
                                     "; `headrace members` lists the nodes");
  }
  std::erase_if(owners, [](const auto& one) { return one.away; });
  if (owners.size() == 1) return owners.front().id;
  if (owners.empty()) return fail(Code::kUnreachable, "node " + shown(name) + " is offline");
  return fail(Code::kInvalid, "several nodes are called " + shown(name) + ": give an id");
}

}  // namespace headrace::control
