#include "tools/cli/daemon/reload_client.h"

#include "core/base/utf8.h"
#include "core/call/fields.h"
#include "nodes/client/connection.h"

namespace headrace::cli {

Result<daemon::ReloadReport> ask_reload(const Client& client, bool preview) {
  constexpr Millis kReloadTimeout{30'000};
  auto& node = *client::connection_of(client);
  const auto body = preview ? headrace::ask(node, call::PreviewReload{}, kReloadTimeout)
                            : headrace::ask(node, call::Reload{}, kReloadTimeout);
  if (!body) return fail(body.error());
  daemon::ReloadReport report;
  if (call::from_bytes(*body, report)) return report;
  return fail(Code::kProtocol, "the daemon's answer to the reload is malformed");
}

Json reload_json(const Client& client, const daemon::ReloadReport& report) {
  auto changes = Json::array();
  for (const auto& change : report.changes) {
    changes.push_back({{"effect", change.effect},
                       {"part", change.part},
                       {"name", change.name},
                       {"detail", change.detail}});
  }
  return {{"node", client.node_name()},
          {"file", report.file},
          {"changes", std::move(changes)},
          {"omitted", report.omitted}};
}

std::string reload_lines(const daemon::ReloadReport& report) {
  std::string lines;
  for (const auto& change : report.changes)
    lines += (change.is_applied() ? "  " : "  not applied: ") + printable(change.text()) + '\n';
  if (report.omitted > 0) lines += "  and " + std::to_string(report.omitted) + " more changes\n";
  return lines;
}

}  // namespace headrace::cli
