#include "nodes/daemon/status/status_services.h"

#include <algorithm>

#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

bool runs_without_systemd(const Member& member) {
  return !member.version.empty() && !member.tags.contains(std::string(kServiceTag));
}

// If the subject is no store, or is no member any more, the other stores stand for it.
bool concerns_no_service(const Survey& survey, const std::string& subject) {
  std::vector<const Member*> stores, named;
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.member.has_store || is_replica_set(survey, node.member)) continue;
    stores.push_back(&node.member);
    if (display_name(node.member) == subject) named.push_back(&node.member);
  }
  const auto& concerned = named.empty() ? stores : named;
  return !concerned.empty() && std::ranges::all_of(concerned, [](const Member* member) {
    return runs_without_systemd(*member);
  });
}

}  // namespace

void fit_service_commands(const Survey& survey, Trouble& trouble) {
  const auto reads_journal = [](const Remedy& one) {
    return one.command.starts_with("journalctl -u");
  };
  const auto names_unit = [&](const Remedy& one) {
    return one.command.starts_with("systemctl") || reads_journal(one);
  };
  if (std::ranges::none_of(trouble.remedies, names_unit) ||
      !concerns_no_service(survey, trouble.subject))
    return;
  for (Remedy& remedy : trouble.remedies) {
    if (remedy.command.starts_with("systemctl start")) {
      remedy = {"To start it again with its earlier options, on that host",
                "headrace node --data DIR"};
    } else if (reads_journal(remedy)) {
      remedy = {"The log is the standard error of the node's process. To find it, on that host",
                "pgrep -a -f headrace"};
    } else if (names_unit(remedy)) {
      remedy = {"To see whether its process runs, on that host", "pgrep -a -f headrace"};
    }
  }
}

}  // namespace headrace::status
