#include "nodes/database/table_report.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "core/wire/frame.h"
#include "nodes/control/call_target.h"
#include "nodes/runtime/relay_heartbeat.h"
#include "nodes/threads/clock.h"

namespace headrace::database {
namespace {

std::string short_hash(const std::string& text) {
  return JobId::from_halves(0, wire::cluster_hash(text)).hex().substr(24);
}

// The name becomes part of a setting's name, which is short and has no white space.
std::string full_table_name(const std::string& table, const std::string& database,
                            const std::string& server) {
  constexpr std::size_t kMostBytes = 230;
  const auto room = std::min(database.size(), kMostBytes - table.size());
  auto name = table + '@' + database.substr(database.size() - room) + ':' + short_hash(server);
  std::ranges::replace_if(
      name, [](unsigned char byte) { return byte <= ' ' || byte > '~'; }, '_');
  return name;
}

// A host's name would change with each new container, and the file's own inode with each restore.
std::string identify_folder(const std::filesystem::path& file) {
  struct statx folder {};
  ::statx(AT_FDCWD, file.parent_path().c_str(), 0, STATX_INO | STATX_BTIME, &folder);
  return std::to_string(folder.stx_ino) + ' ' + std::to_string(folder.stx_btime.tv_sec) + ' ' +
         std::to_string(folder.stx_btime.tv_nsec);
}

// The database gives the name, because the relays of one table may use different URLs.
Result<std::string> identify_table(Connection& connection, const TableName& table) {
  if (connection.is_sqlite()) {
    return connection.run("PRAGMA database_list").map([&](const Rows& rows) {
      return full_table_name(table.text(), rows.at(0).at(2), identify_folder(rows[0][2]));
    });
  }
  const auto rows = connection.run(
      "SELECT convert_to(nspname, 'SQL_ASCII') AS schema_name, "
      "convert_to(current_database(), 'SQL_ASCII') AS database_name, CAST(has_function_privilege("
      "to_regproc('pg_control_system'), 'EXECUTE') AS text) AS allowed FROM pg_namespace "
      "WHERE oid = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass(?))",
      {table.sql()});
  if (!rows) return fail(rows.error());
  if (rows->empty()) return "";
  const Cells& row = rows->front();
  Result<Rows> server = Rows{{""}};
  if (row.at(2) == "true")
    server = connection.run("SELECT CAST(system_identifier AS text) FROM pg_control_system()");
  return server.map([&](const Rows& id) {
    return full_table_name(row[0] + '.' + table.bare(), row[1], id.at(0).at(0));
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
    static_cast<void>(runtime::target_of(node)->begin_ask(std::move(call), now + kInspectTableEvery,
                                                          now, std::move(done)));
  };
  const auto topic = runtime::worker_topic(node);
  const auto name = std::string(kRelayRecords) +
                    (topic.empty() ? table : "worker:" + topic + '.' + short_hash(table));
  read_at_ = now + kInspectTableEvery;
  if (state == State::kStale) {
    *state_ = State::kFresh;
    const ParamSet value{{"node", node.name()},
                         {"table", table},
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
