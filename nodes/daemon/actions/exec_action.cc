// `exec`: runs a command by /bin/sh for each event: what the event says is in its environment, the
// payload on its standard input, all of it in a file, and what it prints in the daemon's log.
//
// Nothing of an event becomes part of the command itself. Only what the daemon's operator allows is
// run.
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "core/base/utf8.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/child_process.h"
#include "nodes/daemon/actions/command_environment.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/actions/memory_file.h"

namespace headrace::daemon {
namespace {

constexpr Millis kTimeout{60'000};
constexpr Millis kLongest{24 * 3'600'000};

class ExecAction final : public Action {
 public:
  ExecAction(std::string command, Millis timeout, bool allows_omitted, NodeAccess node, Log output)
      : command_(std::move(command)),
        timeout_(timeout),
        allows_omitted_(allows_omitted),
        node_(std::move(node)),
        output_(std::move(output)) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    auto environment = command_environment(event, node_, environ);
    if (!environment.missing.empty() && !allows_omitted_)
      return fail(Code::kInvalid, refusal_of_missing(environment.missing, "HEADRACE_EVENT"));
    const auto whole = MemoryFile::with(line(to_json(event)) + '\n');
    if (!whole) return fail(whole.error());
    ChildProcess child;
    child.arguments = {"/bin/sh", "-c", command_};
    child.environment = std::move(environment.variables);
    child.environment.push_back("HEADRACE_EVENT=" + whole->path());
    child.input = event.payload;
    child.timeout = timeout_;
    const auto end = run(child, turn.stop);
    if (!end) return fail(end.error());
    tell(*end);
    if (end->code == 0) return {};
    const bool passes = end->code == EX_TEMPFAIL || (end->code > 128 && end->code <= 128 + NSIG);
    return fail(passes ? Code::kUnreachable : Code::kInvalid,
                "the command returned " + std::to_string(end->code));
  }

 private:
  // A line each, of which none can look like another's.
  void tell(const ChildEnd& end) const {
    BytesView left = end.output;
    while (!left.empty()) {
      const auto text = left.substr(0, left.find('\n'));
      left.remove_prefix(std::min(text.size() + 1, left.size()));
      if (!text.empty())
        output_(LogCode::info("daemon.command_output"), "prints: " + printable(text));
    }
    if (end.output_dropped > 0) {
      output_(LogCode::info("daemon.command_output"),
              "prints: ... and " + std::to_string(end.output_dropped) + " bytes more");
    }
  }

  const std::string command_;
  const Millis timeout_;
  const bool allows_omitted_;
  const NodeAccess node_;
  const Log output_;
};

}  // namespace

Result<std::unique_ptr<Action>> make_exec(KeyValues& settings, const ActionPlace& place) {
  auto command = settings.required("command");
  const auto timeout = settings.seconds("timeout", kTimeout, Millis{1}, kLongest);
  const bool allows_omitted = settings.flag("allow-omitted", false);
  if (auto good = settings.done(); !good) return fail(good.error());
  if (!place.trusted) return place.forbid("register commands");
  if (!place.node) return nullptr;
  return std::make_unique<ExecAction>(std::move(command), timeout, allows_omitted, access_to(*place.node),
                                      place.output);
}

}  // namespace headrace::daemon
