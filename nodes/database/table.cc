#include "nodes/database/table.h"

#include <algorithm>
#include <cstdlib>
#include <thread>

#include "headrace/limits.h"
#include "nodes/runtime/clock.h"

namespace headrace::database {
namespace {

constexpr Millis kSqlitePoll{25};
constexpr Micros kSqliteRetry{500};       // while another has its lock,
constexpr Millis kSqlitePatience{4'000};  // for so long

constexpr const char* kSize =
    "length(topic) + coalesce(length(params), 0) + coalesce(length(options), 0) + "
    "coalesce(length(payload), 0)";

// PostgreSQL: the oldest open transaction but for those that are seen not to write to the table `?`, so
// that a long one elsewhere holds up nothing. Locks are only looked at if some transaction is open.
constexpr const char* kOldestWriter = R"(
  SELECT x FROM pg_snapshot_xip(pg_current_snapshot()) AS x WHERE CAST(x AS xid) NOT IN (
    SELECT transactionid FROM (
      SELECT transactionid, mode, bool_or(relation = to_regclass(?) AND mode = 'RowExclusiveLock')
             OVER (PARTITION BY virtualtransaction) AS writes FROM pg_locks) AS locks
    WHERE transactionid IS NOT NULL AND mode = 'ExclusiveLock' AND writes IS NOT TRUE)
  ORDER BY x LIMIT 1)";

// Of a table that is always nearly empty, or suddenly large, the planner's statistics know nothing. A mark
// that is lost in a crash costs no more than one that came too late, so it need not wait for the disk.
constexpr const char* kSession =
    "SELECT set_config(name, 'off', false) FROM unnest(ARRAY['enable_seqscan', "
    "'enable_bitmapscan', 'enable_sort', 'jit', 'synchronous_commit']) AS name";

// `rows` ascend. Numbers in a row are one range: none of them can be another transaction's.
std::string is_among(std::span<const Seq> rows) {
  if (rows.front() + std::ssize(rows) - 1 == rows.back())
    return "seq BETWEEN " + std::to_string(rows.front()) + " AND " + std::to_string(rows.back());
  std::string list;
  for (const Seq row : rows) list += (list.empty() ? "" : ",") + std::to_string(row);
  return "seq IN (" + list + ")";
}

std::string where_pending(std::span<const Seq> rows) {
  return " WHERE state = 'PENDING' AND " + is_among(rows);
}

}  // namespace

std::int64_t to_number(const std::string& cell) { return std::strtoll(cell.c_str(), nullptr, 10); }

// SQLite's own waiting looks ever more seldom, and so hardly finds a gap between a busy program's commits.
Result<Rows> Table::run(const std::string& sql, const Cells& texts) {
  for (const auto end = runtime::mono_now() + kSqlitePatience;;) {
    auto rows = database_->run(sql, texts);
    const bool locked =
        !rows && is_sqlite() && rows.error().message.ends_with("database is locked");
    if (!locked || runtime::mono_now() > end) return rows;
    std::this_thread::sleep_for(kSqliteRetry);
  }
}

Result<void> Table::run_all(const std::vector<std::string>& statements) {
  for (const auto& sql : statements) {
    if (const auto done = run(sql, {}); !done) return fail(done.error());
  }
  return {};
}

Result<bool> Table::prepare() {
  const auto statements = schema(database_->dialect(), name_);
  if (!statements) return fail(statements.error());
  const auto found = is_sqlite()
                         ? run("SELECT name FROM sqlite_master WHERE name = ?", {name_.text()})
                         : run("SELECT '' WHERE to_regclass(?) IS NOT NULL", {name_.sql()});
  if (!found) return fail(found.error());
  auto steps = found->empty() ? *statements : std::vector<std::string>();
  if (is_sqlite()) {
    steps.emplace_back("PRAGMA busy_timeout = 0");
    // In other modes that would risk the file.
    if (run("PRAGMA journal_mode", {}) == Rows{{"wal"}})
      steps.emplace_back("PRAGMA synchronous = NORMAL");
  } else {
    steps.insert(steps.end(), {kSession, "SET default_transaction_isolation = 'read committed'",
                               "LISTEN \"" + name_.bare() + '"'});
  }
  return run_all(steps).map([&] { return found->empty(); });
}

Result<Head> Table::head(std::size_t most, std::span<const Seq> but) {
  const auto others = but.empty() ? "" : " AND NOT " + is_among(but);
  const auto held = is_sqlite() ? "NULL" : std::string("xid > (") + kOldestWriter + ")";
  const auto rows = run(
      std::string("SELECT CAST(seq AS TEXT) AS number, CAST(") + kSize +
          " AS TEXT) AS size, CASE WHEN " + held + " THEN 'held' END AS held FROM " + name_.sql() +
          " WHERE state = 'PENDING'" + others + " ORDER BY seq LIMIT " + std::to_string(most),
      is_sqlite() ? Cells{} : Cells{name_.sql()});
  if (!rows) return fail(rows.error());
  Head head;
  std::size_t bytes = 0;
  for (const auto& row : *rows) {
    bytes += static_cast<std::size_t>(to_number(row[1]));
    head.held = !row[2].empty();
    if (head.held || (bytes > limits::kCommitBytes && !head.ready.empty())) break;
    head.ready.push_back(to_number(row[0]));
  }
  head.more = !head.held && (rows->size() == most || head.ready.size() < rows->size());
  return head;
}

Result<std::vector<Row>> Table::read(std::span<const Seq> rows) {
  if (rows.empty()) return {};
  const auto from = " FROM " + name_.sql() + where_pending(rows);
  if (rows.size() == 1) {  // it may be of any size
    const auto most = std::to_string(limits::kDurableRowBytes);
    const auto large = run("SELECT ''" + from + " AND " + kSize + " > " + most, {});
    if (!large) return fail(large.error());
    if (!large->empty())
      return std::vector<Row>{
          {rows[0], fail(Code::kInvalid, "it has more than " + most + " bytes")}};
  }
  auto found = run("SELECT CAST(seq AS TEXT) AS number, id, kind, topic, params, options, " +
                       std::string(is_sqlite() ? "CAST(payload AS BLOB)" : "payload") + from +
                       " ORDER BY seq",
                   {});
  if (!found) return fail(found.error());
  std::vector<Row> read;
  read.reserve(found->size());
  for (auto& row : *found) {
    read.push_back(
        {to_number(row[0]), to_item({std::move(row[1]), std::move(row[2]), std::move(row[3]),
                                     std::move(row[4]), std::move(row[5]), std::move(row[6])})});
  }
  return read;
}

Result<void> Table::mark_sent(std::span<const Seq> rows, bool keep) {
  if (rows.empty()) return {};
  const auto change =
      keep ? "UPDATE " + name_.sql() +
                 " SET state = 'SENT', error = NULL, marked = " + sql_now(database_->dialect())
           : "DELETE FROM " + name_.sql();
  return run_all({change + where_pending(rows)});
}

Result<void> Table::mark_dead(Seq row, const std::string& why) {
  const auto sql = "UPDATE " + name_.sql() +
                   " SET state = 'DEAD', error = ?, marked = " + sql_now(database_->dialect()) +
                   where_pending({&row, 1});
  return run(sql, {why}).map([](const Rows&) {});
}

Result<bool> Table::purge(Millis keep) {
  const auto sent = " FROM " + name_.sql() + " WHERE state = 'SENT'";
  const auto sql = "DELETE" + sent + " AND marked < " + sql_ago(database_->dialect()) +
                   " AND seq <= (SELECT max(seq) FROM (SELECT seq" + sent +
                   " ORDER BY seq LIMIT 10000) AS oldest) RETURNING ''";
  const auto seconds = std::to_string(std::chrono::duration<double>(keep).count());
  return run(sql, {seconds}).map([](const Rows& erased) { return !erased.empty(); });
}

Result<bool> Table::changed(Millis timeout) {
  if (!is_sqlite()) return database_->notified(timeout);
  std::this_thread::sleep_for(std::min(timeout, kSqlitePoll));
  return run("PRAGMA data_version", {}).map([&](const Rows& version) {
    return std::exchange(version_, version) != version;
  });
}

}  // namespace headrace::database
