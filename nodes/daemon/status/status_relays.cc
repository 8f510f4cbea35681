// Finds the outbox tables that have DEAD rows, or no relay any more.
#include <map>
#include <set>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"
#include "nodes/database/table_report.h"

namespace headrace::status {
namespace {

std::string text_in(const Setting& record, const char* key, const std::string& fallback) {
  const auto value = record.value.as<ParamSet>().value_or(ParamSet{});
  return printable(value.get<std::string>(key).value_or(fallback), 300);
}

Trouble dead_rows(const Member& relay, const call::RelayedTable& table) {
  const char* has = table.dead < call::RelayedTable::kMostDead ? " has " : " has at least ";
  const auto message =
      "The outbox table " + table.name + has + count_of(table.dead, "DEAD row") +
      ". To retry a row, set its state to 'PENDING'. To dismiss a row, delete it. Last error: " +
      table.last_error;
  const Remedy read_log{"To read the log of the relay at " + display_name(relay) + ", on its host",
                        "journalctl -u 'headrace*' --grep 'is DEAD'"};
  return {"relay.dead", Severity::kWarning, table.name, message, {read_log}};
}

}  // namespace

std::vector<Trouble> find_table_troubles(const Survey& survey, const Criteria& criteria) {
  std::vector<Trouble> troubles;
  // A credential with the role worker can name any table, in a record or in the report of its leaf.
  // Such a claim must not hide that another credential's relay is missing.
  std::set<std::string> claimed, relayed;
  for (const SurveyedNode& node : survey.nodes) {
    if (!node.progress) continue;
    for (const call::RelayedTable& table : node.progress->tables) {
      claimed.insert(table.name);
      if (!node.member.leaf) relayed.insert(table.name);
      if (table.dead > 0 && std::ranges::count(troubles, table.name, &Trouble::subject) == 0)
        troubles.push_back(dead_rows(node.member, table));
    }
  }
  const auto age_of = [&](const Setting& record) {
    return std::chrono::floor<Millis>(survey.time - database::relay_seen_at(record));
  };
  std::map<std::string, std::vector<Setting>> outdated;  // By table.
  for (const Setting& record : survey.relay_records) {
    if (!record.name.starts_with(database::kRelayRecords)) continue;
    const auto own_name = record.name.substr(database::kRelayRecords.size());
    const auto table = text_in(record, "table", own_name);
    if (age_of(record) - database::kRelayRecordAge >= criteria.max_wait) {
      outdated[table].push_back(record);
    } else {
      (own_name.starts_with("worker:") ? claimed : relayed).insert(table);
    }
  }
  for (const auto& [name, records] : outdated) {
    if (relayed.contains(name)) continue;
    const Setting& newest = *std::ranges::max_element(records, {}, database::relay_seen_at);
    auto message = "The outbox table " + name + " has no relay, so its rows wait until you " +
                   "start one. A relay was last seen " + format_age(age_of(newest)) + " ago, at " +
                   text_in(newest, "node", "an unknown node") + '.';
    if (claimed.contains(name))
      message += " A leaf claims to relay the table. If that is right, remove the old setting.";
    if (claimed.contains("")) message += " Its relay may be running without a connection.";
    troubles.push_back({"relay.missing", Severity::kWarning, name, message, {}});
    for (const Setting& record : records) {
      troubles.back().remedies.push_back(
          {"If the table is no longer in use",
           "headrace settings remove " + shell_word(record.name) + node_option(criteria)});
    }
  }
  return troubles;
}

}  // namespace headrace::status
