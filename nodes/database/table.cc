#include "nodes/database/table.h"

#include <algorithm>
#include <set>

#include "core/base/utf8.h"
#include "headrace/limits.h"

namespace headrace::database {
namespace {

// JSON takes up to eight times the bytes of the parameters that it stands for, and a few more.
constexpr std::size_t kMostRowBytes = limits::kDurableRowBytes + 16 * limits::kParamsBytes;
constexpr std::size_t kRemarksAtOnce = 200;  // the time for their CASE grows with the square
constexpr std::int64_t kPurgedAtOnce = 10'000;
constexpr int kRenumberings = 1'000;  // of one row in one pass

constexpr const char* kSize =
    "length(topic) + coalesce(length(params), 0) + coalesce(length(options), 0) + "
    "coalesce(length(payload), 0)";

// PostgreSQL: the oldest open transaction but for those that are seen not to write to the table `?`, so
// that a long one elsewhere holds up nothing. Locks are only looked at if some transaction is open.
// Databases that were made from one template have tables with the same oid.
constexpr const char* kOldestWriter = R"(
  SELECT x FROM pg_snapshot_xip(pg_current_snapshot()) AS x WHERE CAST(x AS xid) NOT IN (
    SELECT transactionid FROM (
      SELECT transactionid, mode,
        bool_or(relation = (SELECT to_regclass(?)) AND mode = 'RowExclusiveLock' AND database =
                (SELECT oid FROM pg_database WHERE datname = current_database()))
          OVER (PARTITION BY virtualtransaction) AS writes FROM pg_locks) AS locks
    WHERE transactionid IS NOT NULL AND mode = 'ExclusiveLock' AND writes IS NOT TRUE)
  ORDER BY x LIMIT 1)";

// A transaction id that this server has not given yet was restored from another server.
const std::string kIsHeld =
    std::string("xid < (SELECT pg_snapshot_xmax(pg_current_snapshot())) AND xid > (") +
    kOldestWriter + ")";

// Numbers in a row are one range: none of them can be another transaction's.
std::string has_number(std::vector<Seq> rows) {
  std::ranges::sort(rows);
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  if (rows.front() + (std::ssize(rows) - 1) == rows.back())
    return "seq BETWEEN " + std::to_string(rows.front()) + " AND " + std::to_string(rows.back());
  std::string list;
  for (const Seq row : rows) list += (list.empty() ? "" : ",") + std::to_string(row);
  return "seq IN (" + list + ")";
}

std::string has_number(std::span<const RowKey> rows) {
  std::vector<Seq> numbers;
  numbers.reserve(rows.size());
  for (const RowKey& row : rows) numbers.push_back(row.seq);
  return has_number(std::move(numbers));
}

std::int64_t changed_by(const Rows& answer) { return to_number(answer.at(0).at(0)); }

}  // namespace

// The rows of one transaction share their stamp, so a backlog has few.
const char* Table::stamp() const { return connection_.is_sqlite() ? "hex(created)" : "xid"; }

std::string Table::is_among(std::span<const RowKey> rows) const {
  std::set<std::string_view> stamps;
  for (const RowKey& row : rows) stamps.insert(row.stamp);
  std::string list;
  for (const auto one : stamps) list.append(list.empty() ? "'" : ",'").append(one).append("'");
  return "(" + has_number(rows) + " AND " + stamp() + " IN (" + list + "))";
}

Result<Head> Table::head(std::size_t most, std::span<const RowKey> but) {
  const bool sqlite = connection_.is_sqlite();
  const auto rows = connection_.run(
      std::string("SELECT CAST(seq AS TEXT) AS number, CAST(") + kSize +
          " AS TEXT) AS size, CASE WHEN " + (sqlite ? "NULL" : kIsHeld) +
          " THEN 'held' END AS held FROM " + name_.sql() + " WHERE state = 'PENDING'" +
          (but.empty() ? "" : " AND NOT " + is_among(but)) + " ORDER BY seq LIMIT " +
          std::to_string(most),
      sqlite ? Cells{} : Cells{name_.sql()});
  if (!rows) return fail(rows.error());
  Head head;
  std::size_t bytes = 0;
  for (const auto& row : *rows) {
    bytes += static_cast<std::size_t>(to_number(row[1]));
    head.held = !row[2].empty();
    if (head.held || (bytes > limits::kCommitBytes && !head.ready.empty())) break;
    head.ready.push_back(to_number(row[0]));
    head.large = bytes > kMostRowBytes;
  }
  head.more = !head.held && (rows->size() == most || head.ready.size() < rows->size());
  return head;
}

Result<std::vector<Row>> Table::read(const Head& head) {
  if (head.ready.empty()) return {};
  if (!head.large) return read_apart(head.ready);
  const auto most = std::to_string(kMostRowBytes);
  return refuse(head.ready.front(), std::string(" AND ") + kSize + " > " + most,
                "the row has more than " + most + " bytes");
}

// One value that cannot be converted to UTF-8 fails the whole statement.
Result<std::vector<Row>> Table::read_apart(std::span<const Seq> rows) {
  auto read = select(rows);
  if (read || read.error().code != Code::kInvalid) return read;
  if (rows.size() == 1)
    return refuse(rows[0], "", "the row cannot be read: " + read.error().message);
  read = read_apart(rows.first(rows.size() / 2));
  if (!read) return read;
  return read_apart(rows.subspan(rows.size() / 2)).map([&](std::vector<Row> others) {
    std::ranges::move(others, std::back_inserter(*read));
    return std::move(*read);
  });
}

Result<std::vector<Row>> Table::select(std::span<const Seq> rows) {
  auto sql =
      std::string("SELECT CAST(seq AS TEXT) AS number, CAST(") + stamp() + " AS TEXT) AS stamp";
  for (const char* column : {"id", "kind", "topic", "params", "options"})
    sql += ", " + connection_.utf8_of(column);
  auto found = connection_.run(
      sql + (connection_.is_sqlite() ? ", CAST(payload AS BLOB) FROM " : ", payload FROM ") +
      name_.sql() + " WHERE state = 'PENDING' AND " +
      has_number(std::vector<Seq>(rows.begin(), rows.end())) + " ORDER BY seq");
  if (!found) return fail(found.error());
  std::vector<Row> read;
  read.reserve(found->size());
  for (auto& row : *found) {
    read.push_back({{to_number(row[0]), std::move(row[1])},
                    to_item({std::move(row[2]), std::move(row[3]), std::move(row[4]),
                             std::move(row[5]), std::move(row[6]), std::move(row[7])})});
  }
  return read;
}

// Returns the row with an error instead of its item, if it still waits and meets `condition`.
Result<std::vector<Row>> Table::refuse(Seq row, const std::string& condition,
                                       const std::string& why) {
  return connection_
      .run(std::string("SELECT CAST(") + stamp() + " AS TEXT) FROM " + name_.sql() +
           " WHERE state = 'PENDING' AND seq = " + std::to_string(row) + condition)
      .map([&](const Rows& found) {
        std::vector<Row> rows;
        if (!found.empty()) rows.push_back({{row, found[0][0]}, fail(Code::kInvalid, why)});
        return rows;
      });
}

Result<void> Table::mark(const Verdicts& verdicts, bool keep_sent) {
  Result<void> done;
  if (!verdicts.sent.empty()) {
    done = keep_sent ? replace("SENT", set_state("SENT") + "NULL", {}, verdicts.sent)
                     : change("DELETE FROM " + name_.sql(), {}, verdicts.sent);
  }
  return done.and_then([&] { return mark_remarks(true, verdicts.dead); }).and_then([&] {
    return mark_remarks(false, verdicts.duplicates);
  });
}

std::string Table::set_state(const char* state) const {
  return "UPDATE " + name_.sql() + " SET state = '" + state +
         "', marked = " + sql_now(connection_.dialect()) + ", error = ";
}

// Fewer rows change if another relay has marked some. Only rows that still wait are a fault.
Result<void> Table::change(const std::string& statement, const Cells& texts,
                           std::span<const RowKey> rows) {
  const auto where = " WHERE state = 'PENDING' AND " + is_among(rows);
  const auto done = connection_.run(statement + where, texts);
  if (!done) return fail(done.error());
  if (changed_by(*done) >= std::ssize(rows)) return {};
  const auto left =
      connection_.run("SELECT CAST(seq AS TEXT) FROM " + name_.sql() + where + " LIMIT 1");
  if (!left) return fail(left.error());
  if (left->empty()) return {};
  return fail(Code::kStore, "row " + left->at(0).at(0) + " was relayed, but the " +
                                statement.substr(0, statement.find(' ')) +
                                " that marks it had no effect. Look for a row-level security "
                                "policy, a rule or a trigger on the table");
}

// After the sequence has started again, older rows in `state` have the same primary keys. They give way.
Result<void> Table::replace(const char* state, const std::string& statement, const Cells& texts,
                            std::span<const RowKey> rows) {
  auto done = change(statement, texts, rows);
  if (done || done.error().code != Code::kInUse) return done;
  return connection_
      .run("DELETE FROM " + name_.sql() + " WHERE state = '" + state + "' AND " + has_number(rows))
      .and_then([&](const Rows&) { return change(statement, texts, rows); });
}

Result<void> Table::mark_remarks(bool dead, std::span<const Remark> remarks) {
  const char* state = dead ? "DEAD" : "DUPLICATE";
  for (std::size_t first = 0; first < remarks.size(); first += kRemarksAtOnce) {
    const auto some = remarks.subspan(first, std::min(kRemarksAtOnce, remarks.size() - first));
    auto sql = set_state(state) + "CASE seq";
    Cells texts;
    std::vector<RowKey> rows;
    for (const Remark& one : some) {
      sql += " WHEN " + std::to_string(one.key.seq) + " THEN ?";
      texts.push_back(connection_.storable(one.text));
      rows.push_back(one.key);
    }
    sql += " END";
    auto done = dead ? change(sql, texts, rows) : replace(state, sql, texts, rows);
    // A DEAD row never gives way, so the new one draws other numbers until it finds a free one.
    for (int i = 0; dead && !done && done.error().code == Code::kInUse && i < kRenumberings; ++i)
      done = change(sql + ", seq = DEFAULT", texts, rows);
    if (!done) return done;
  }
  return {};
}

// The query comes first, because even a DELETE that finds nothing takes SQLite's write lock.
Result<bool> Table::purge(const char* state, Millis keep) {
  const auto from = " FROM " + name_.sql() + " WHERE state = '" + state + "'";
  const auto due = from + " AND marked < " + sql_ago(connection_.dialect(), keep) +
                   " AND seq <= (SELECT max(seq) FROM (SELECT seq" + from + " ORDER BY seq LIMIT " +
                   std::to_string(kPurgedAtOnce) + ") AS oldest)";
  const auto any = connection_.run("SELECT ''" + due + " LIMIT 1");
  if (!any) return fail(any.error());
  if (any->empty()) return false;
  return connection_.run("DELETE" + due).map([](const Rows& answer) {
    return changed_by(answer) >= kPurgedAtOnce / 2;
  });
}

Result<std::string> Table::oldest_writer() {
  return connection_
      .run(std::string("SELECT CAST(pid AS text) FROM pg_locks WHERE mode = 'ExclusiveLock' AND "
                       "transactionid = CAST((") +
               kOldestWriter + ") AS xid)",
           {name_.sql()})
      .map([](const Rows& rows) -> std::string {
        if (rows.empty()) return "an older transaction";
        if (rows[0][0].empty()) return "a prepared transaction (see pg_prepared_xacts)";
        return "the transaction of server process " + rows[0][0] + " (see pg_stat_activity)";
      });
}

}  // namespace headrace::database
