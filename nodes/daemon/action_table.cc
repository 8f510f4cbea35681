#include "nodes/daemon/action_table.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {

const std::vector<ActionKind>& action_kinds() {
  static const std::vector<ActionKind> kinds{
      {"null", "only count the events", make_null},
      {"log", "append a line to a file: file, max-bytes, keep", make_log},
      {"udp", "send a datagram: to=HOST:PORT", make_udp},
      {"email",
       "to, from, subject, smtp=HOST:PORT, user, password or password-file, tls,\n"
       "              timeout, attempts, backoff",
       make_email},
      {"webhook", "HTTP POST: url or url-file, timeout, attempts, backoff", make_webhook},
      {"exec", "run a command, if the daemon allows it: command, timeout", make_exec},
      {"republish", "publish them again: to=TOPIC", make_republish},
      {"job", "add a durable job for each: to=TOPIC, attempts, backoff, job options", make_job},
  };
  return kinds;
}

Result<const ActionKind*> find_action(std::string_view name) {
  const auto& kinds = action_kinds();
  const auto found = std::find_if(kinds.begin(), kinds.end(),
                                  [name](const ActionKind& kind) { return kind.name == name; });
  if (found != kinds.end()) return &*found;
  std::string names;
  for (const auto& kind : kinds) names.append(names.empty() ? "" : ", ").append(kind.name);
  return fail(Code::kInvalid,
              "unknown action " + shown(without_secrets(name)) + "; the actions are " + names);
}

}  // namespace headrace::daemon
