#include "nodes/daemon/actions/command_environment.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/trace_context.h"
#include "nodes/runtime/setup.h"

namespace headrace::daemon {
namespace {

constexpr std::string_view kOurs = "HEADRACE_";
constexpr std::size_t kOneVariable = 128 << 10;  // Linux takes so much, with the zero byte
constexpr std::size_t kAllParams = 512 << 10;    // and all together a quarter of the stack's limit
constexpr std::size_t kPointer = sizeof(char*);

bool is_plain(const std::string& name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

// The name with `_` for each `-` and `.`, which no shell accepts in a variable.
std::string as_variable(std::string name) {
  std::replace_if(name.begin(), name.end(), [](char c) { return c == '-' || c == '.'; }, '_');
  return name;
}

// A command continues the trace of its event or job, and never the trace that started the daemon.
bool is_inherited(std::string_view variable) {
  return !variable.starts_with(kOurs) && !variable.starts_with("TRACEPARENT=") &&
         !variable.starts_with("TRACESTATE=");
}

}  // namespace

NodeAccess access_to(const Node& node) {
  const auto mode = runtime::security_mode(node);
  return {node.endpoint(), runtime::credential_path(node).string(),
          mode == trust::Mode::kPlainMigrating || mode == trust::Mode::kSecureMigrating};
}

CommandEnvironment command_environment(const ClientEvent& event, const NodeAccess& node,
                                       const char* const* inherited) {
  std::vector<std::string> all;
  for (; *inherited != nullptr; ++inherited) {
    if (is_inherited(*inherited)) all.emplace_back(*inherited);
  }
  all.push_back("HEADRACE_NODE=" + node.endpoint);
  if (node.stores) all.push_back("HEADRACE_STORES=" + node.stores());
  if (!node.credential.empty()) all.push_back("HEADRACE_CREDENTIAL=" + node.credential);
  if (node.migrate) all.emplace_back("HEADRACE_MIGRATE=1");
  all.push_back("HEADRACE_TOPIC=" + event.topic);
  all.push_back("HEADRACE_ID=" + event.id.hex());
  all.push_back("HEADRACE_PUBLISHER=" + event.node.hex());
  all.push_back("HEADRACE_TIME=" + format_rfc3339(event.time));
  all.push_back("HEADRACE_SEQ=" + std::to_string(event.seq));
  std::size_t bytes = 0;
  std::size_t omitted = 0;
  std::string missing;
  const auto omit = [&](const std::string& why) {
    ++omitted;
    missing = why;  // The last one names a parameter rather than all of them.
  };
  const auto add = [&](std::string variable) {
    const auto more = variable.size() + 1 + kPointer;
    const auto name = [&] { return "the variable " + shown(variable.substr(0, variable.find('='))); };
    if (variable.size() >= kOneVariable) return omit(name() + " would exceed 128 KiB");
    if (bytes + more > kAllParams) return omit(name() + " would exceed 512 KiB with the others");
    if (variable.find('\0') != std::string::npos) return omit(name() + " cannot hold a zero byte");
    bytes += more;
    all.push_back(std::move(variable));
  };
  for (const auto& [name, text] : trace_context(event.headers)) add(upper_case(name) + '=' + text);
  add("HEADRACE_HEADERS=" + line(Json(event.headers)));
  add("HEADRACE_PARAMS=" + line(to_json(event.params)));
  std::set<std::string> taken;
  for (const auto& param : event.params) taken.insert(param.name);
  for (const auto& [name, value] : event.params) {
    const auto* text = value.get_if<std::string>();
    const auto variable = as_variable(name);
    if (is_plain(variable) && (variable == name || taken.insert(variable).second)) {
      add("HEADRACE_PARAM_" + variable + "=" + (text != nullptr ? *text : line(to_json(value))));
    } else if (is_plain(variable)) {
      omit("the parameter " + shown(name) + " would share its variable with another parameter");
    } else if (name == "$schedule" && text != nullptr) {
      add("HEADRACE_SCHEDULE=" + *text);
    } else if (name == "$due" && value.as_time()) {
      add("HEADRACE_DUE=" + format_rfc3339(*value.as_time()));
    } else {
      ++omitted;
    }
  }
  all.push_back("HEADRACE_OMITTED=" + std::to_string(omitted));
  return {std::move(all), std::move(missing)};
}

std::string refusal_of_missing(const std::string& missing, std::string_view file_variable) {
  return "the command was not started, because " + missing + "; put such a value into the payload, or read $" +
         std::string(file_variable) + " in the command and set allow-omitted = true (headrace job run: --allow-omitted)";
}

}  // namespace headrace::daemon
