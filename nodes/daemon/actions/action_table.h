// The actions by name. To add one: its file, its line here.
#pragma once

#include <string_view>
#include <vector>

#include "nodes/daemon/actions/action.h"

namespace headrace::daemon {

struct ActionKind {
  std::string_view name;
  std::string_view summary;  // with its settings, for people
  MakeAction* make;
};

const std::vector<ActionKind>& action_kinds();
// kInvalid, naming those there are.
Result<const ActionKind*> find_action(std::string_view name);

MakeAction make_null;
MakeAction make_log;
MakeAction make_udp;
MakeAction make_email;
MakeAction make_webhook;
MakeAction make_exec;
MakeAction make_republish;
MakeAction make_job;

}  // namespace headrace::daemon
