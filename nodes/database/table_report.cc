#include "nodes/database/table_report.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/clock.h"

namespace headrace::database {
namespace {

// The name becomes part of a setting's name, which is short and has no white space.
std::string full_table_name(const std::string& table, const std::string& database) {
  constexpr std::size_t kMostBytes = 240;
  const auto room = std::min(database.size(), kMostBytes - table.size());
  auto name = table + '@' + database.substr(database.size() - room);
  std::ranges::replace_if(
      name, [](unsigned char byte) { return byte <= ' ' || byte > '~'; }, '_');
  return name;
}

// The database gives the name, because the relays of one table may use different URLs.
Result<std::string> identify_table(Connection& connection, const TableName& table) {
  if (connection.is_sqlite()) {
    return connection.run("PRAGMA database_list").map([&](const Rows& rows) {
      return full_table_name(table.text(), rows.at(0).at(2));
    });
  }
  return connection
      .run(
          "SELECT convert_to(nspname, 'SQL_ASCII') AS schema_name, "
          "convert_to(current_database(), 'SQL_ASCII') AS database_name FROM pg_namespace "
          "WHERE oid = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass(?))",
          {table.sql()})
      .map([&](const Rows& rows) {
        return rows.empty() ? ""
                            : full_table_name(rows[0].at(0) + '.' + table.bare(), rows[0].at(1));
      });
}

}  // namespace

WallTime relay_seen_at(const Setting& record) {
  const auto seen = record.value.as<ParamSet>().value_or(ParamSet{}).get<std::int64_t>("seen");
  return WallTime{Micros{std::max<std::int64_t>(seen.value_or(0), 0)}};
}

Result<call::RelayedTable> inspect_table(Connection& connection, const TableName& table) {
  const auto dead = " FROM " + table.sql() + " WHERE state = 'DEAD' ORDER BY seq DESC LIMIT ";
  const auto rows =
      connection.run("SELECT CAST(count(*) AS TEXT) AS dead, (SELECT " +
                     connection.utf8_of("error") + dead + "1) AS last_error FROM (SELECT seq" +
                     dead + std::to_string(call::RelayedTable::kMostDead) + ") AS newest");
  if (!rows) return fail(rows.error());
  return identify_table(connection, table).map([&](std::string name) {
    const Cells& row = rows->at(0);
    return call::RelayedTable{std::move(name), static_cast<std::uint64_t>(to_number(row.at(0))),
                              printable(row.at(1), 300)};
  });
}

void RelayRecord::renew(const Node& node, const std::string& table, MonoTime now) {
  const State state = *state_;
  if (table.empty() || state == State::kForbidden || (state == State::kFresh && now < read_at_))
    return;
  // After a failure, the next read finds that the record is still stale.
  const auto send = [&](call::Any call, Then<Answer> done) {
    static_cast<void>(runtime::target_of(node)->begin_ask(std::move(call), kInspectTableEvery, now,
                                                          std::move(done)));
  };
  const auto name = std::string(kRelayRecords) + table;
  read_at_ = now + kInspectTableEvery;
  if (state == State::kStale) {
    *state_ = State::kFresh;
    const ParamSet value{{"node", node.name()},
                         {"seen", runtime::wall_now().time_since_epoch().count()}};
    return send(call::ChangeSetting{{}, name, encode(value).value_or(Bytes{})},
                [](const Result<Answer>&) {});
  }
  send(call::ReadSettings{name}, [shared = state_](const Result<Answer>& answer) {
    const auto is_fresh = [](const Setting& record) {
      return std::chrono::abs(runtime::wall_now() - relay_seen_at(record)) <
             kRelayRecordAge - kInspectTableEvery;
    };
    if (!answer && answer.error().code == Code::kForbidden) {
      *shared = State::kForbidden;
    } else if (answer ? std::ranges::none_of(std::get<std::vector<Setting>>(*answer), is_fresh)
                      : answer.error().code == Code::kNotFound) {
      *shared = State::kStale;
    }
  });
}

}  // namespace headrace::database
