#include "nodes/daemon/status/status_relays.h"

#include "core/base/text.h"
#include "core/rows/hosts.h"

namespace headrace::status {

// Such a relay reports only the number of its DEAD rows. The table has the reason for each row.
std::vector<Trouble> find_outdated_relays(const Survey& survey, const Criteria& /*criteria*/) {
  std::vector<Trouble> troubles;
  for (const SurveyedNode& node : survey.nodes) {
    if (node.dead_rows_of_old_relay == 0) continue;
    const std::string name = display_name(node.member);
    troubles.push_back(
        {"relay.outdated",
         Severity::kWarning,
         name,
         "The database relay at " + name + " runs a release before 0.4, and has marked " +
             count_of(node.dead_rows_of_old_relay, "row") +
             " DEAD. Such a relay refuses every job with headers, which tracing adds, and every "
             "workflow. Upgrade all relays, and then set the state of those rows to PENDING.",
         {{"To read the reason for each row, on that host",
           "journalctl -u 'headrace*' --grep 'is DEAD'"}}});
  }
  return troubles;
}

}  // namespace headrace::status
