// `null`: counts events, and takes them from less specific registrations that are no sinks.
#include "nodes/daemon/actions/action_table.h"

namespace headrace::daemon {
namespace {

class NullAction final : public Action {
 public:
  Result<void> act(const ActionEvent&, const ActionTurn&) override { return {}; }
};

}  // namespace

Result<std::unique_ptr<Action>> make_null(KeyValues& settings, const ActionPlace&) {
  if (auto good = settings.done(); !good) return fail(good.error());
  return std::make_unique<NullAction>();
}

}  // namespace headrace::daemon
