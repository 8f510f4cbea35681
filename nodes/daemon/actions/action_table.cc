#include "nodes/daemon/actions/action_table.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {

const std::vector<ActionKind>& action_kinds() {
  static const std::vector<ActionKind> kinds{
      {"log", "Append a line of JSON to a file: file, max-bytes, keep.", make_log},
      {"webhook",
       "Send an HTTP request: url or url-file, url-template, method,\n"
       "header, header-file, body or body-file, ca, timeout, attempts,\n"
       "backoff, allow-unfilled.",
       make_webhook},
      {"email",
       "Send a mail: to, from, subject, body, smtp, user, password or\n"
       "password-file, tls, ca, timeout, attempts, backoff,\n"
       "allow-unfilled.",
       make_email},
      {"udp", "Send a datagram of JSON: to=HOST:PORT.", make_udp},
      {"exec", "Run a command, if the daemon allows it: command, timeout,\nallow-omitted.", make_exec},
      {"republish", "Publish the event under another topic: to=TOPIC.", make_republish},
      {"job", "Add a job: to=TOPIC, attempts, backoff and any job option.", make_job},
      {"null", "Only claim and count the events.", make_null},
  };
  return kinds;
}

Result<const ActionKind*> find_action(std::string_view name) {
  std::vector<std::string> names;
  std::string list;
  for (const auto& kind : action_kinds()) {
    if (kind.name == plain_name(name)) return &kind;
    list.append(list.empty() ? "" : ", ").append(names.emplace_back(kind.name));
  }
  return fail(Code::kInvalid, "unknown action " + shown(without_secrets(name)) +
                                  "; the actions are " + list + did_you_mean(name, names));
}

}  // namespace headrace::daemon
