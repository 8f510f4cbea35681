#include "tools/sim/checks/leaf_views.h"

#include <algorithm>
#include <string>

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kLeavesAgreeWithin{30};

// `row` is null if `viewer` does not list `other`.
bool is_right_row(const Machine& viewer, const Machine& other, const Member* row) {
  if (!viewer.plan().has_store && !other.plan().has_store) return row == nullptr;
  if (!other.up()) return row == nullptr || row->state == "dead" || row->state == "left";
  return row != nullptr && row->state == "alive" && row->incarnation == other.incarnation() &&
         row->leaf == other.plan().is_leaf();
}

std::vector<std::string> wrong_leaf_views(const std::vector<std::unique_ptr<Machine>>& machines) {
  std::vector<std::string> wrong;
  for (const auto& viewer : machines) {
    if (!viewer->up()) continue;
    const auto rows = viewer->peer()->members(viewer->now());
    for (const auto& other : machines) {
      if (other == viewer || (!viewer->plan().is_leaf() && !other->plan().is_leaf())) continue;
      const auto at = std::ranges::find(rows, other->id(), &Member::id);
      const Member* row = at == rows.end() ? nullptr : &*at;
      if (is_right_row(*viewer, *other, row)) continue;
      wrong.push_back("m" + std::to_string(viewer->plan().number) + " takes the " +
                      (other->up() ? "running m" : "stopped m") +
                      std::to_string(other->plan().number) + " for " +
                      (row == nullptr ? "unknown" : row->state));
    }
  }
  return wrong;
}

}  // namespace

bool await_leaf_views(const Surroundings& world,
                      const std::vector<std::unique_ptr<Machine>>& machines) {
  if (std::ranges::none_of(machines, [](const auto& one) { return one->plan().is_leaf(); }))
    return true;
  const MonoTime latest = world.events.now() + kLeavesAgreeWithin;
  auto wrong = wrong_leaf_views(machines);
  for (; !wrong.empty() && world.events.now() < latest; wrong = wrong_leaf_views(machines))
    world.events.run_until(world.events.now() + Millis{500});
  world.ledger.evaluated({Check::kLeafViews});
  for (const std::string& what : wrong) world.ledger.broken(Check::kLeafViews, what);
  return wrong.empty();
}

}  // namespace headrace::sim
