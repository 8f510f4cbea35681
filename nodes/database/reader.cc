#include "nodes/database/reader.h"

#include <algorithm>

#include "headrace/limits/node.h"
#include "nodes/database/row_sql.h"

namespace headrace::database {
namespace {

// Each workflow waits for a sync of its own, and a batch must be stored well within the lease.
constexpr std::size_t kWorkflowsInBatch = 64;

// PostgreSQL: the oldest open transaction, except those known not to write to the table `?`. So a
// long transaction on other tables blocks nothing. Locks are only read if a transaction is open.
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

// The cells that poll() selects. Those of contents() follow.
enum Cell : std::uint8_t { kNumber, kHeld, kStamp, kSize, kIsWorkflow, kContents };

Result<Item> item_of(Cells& row, std::size_t first) {
  const auto cell = [&](std::size_t i) { return std::move(row[first + i]); };
  return to_item({cell(0), cell(1), cell(2), cell(3), cell(4), cell(5)});
}

}  // namespace

std::string Reader::size_of(const std::string& column) const {
  return (connection_.is_sqlite() ? "length(" : "octet_length(") + column + ")";
}

std::string Reader::row_size() const {
  auto sum = size_of("topic");
  for (const char* column : {"params", "options", "payload"})
    sum += " + coalesce(" + size_of(column) + ", 0)";
  return sum;
}

// The columns of the struct Written. A column that is longer than `most_bytes` is selected as NULL.
std::string Reader::contents(std::optional<std::size_t> most_bytes) const {
  const auto bounded = [&](const char* column, const std::string& value) {
    if (!most_bytes) return ", " + value;
    return ", CASE WHEN " + size_of(column) + " <= " + std::to_string(*most_bytes) + " THEN " +
           value + " END";
  };
  auto columns = ", " + connection_.utf8_of("id") + ", " + connection_.utf8_of("kind");
  for (const char* column : {"topic", "params", "options"})
    columns += bounded(column, connection_.utf8_of(column));
  return columns +
         bounded("payload", connection_.is_sqlite() ? "CAST(payload AS BLOB)" : "payload");
}

Result<Rows> Reader::poll(const std::string& columns, std::size_t most) {
  const bool sqlite = connection_.is_sqlite();
  return connection_.run(
      "SELECT CAST(seq AS TEXT) AS number, CASE WHEN " + (sqlite ? "NULL" : kIsHeld) +
          " THEN 'held' END" + columns + " FROM " + name_.sql() + " WHERE state = 'PENDING'" +
          range_ + (but_.empty() ? "" : " AND NOT " + is_among(connection_.dialect(), but_)) +
          " ORDER BY seq LIMIT " + std::to_string(most),
      sqlite ? Cells{} : Cells{name_.sql()});
}

Result<Reader::First> Reader::first() {
  return poll("", 1).map([](const Rows& rows) -> First {
    if (rows.empty()) return {};
    if (!rows[0][kHeld].empty()) return {.held = true};
    return {to_number(rows[0][kNumber])};
  });
}

// The poll returns small rows whole. For larger rows it returns sizes, which bound a second query.
Result<Batch> Reader::batch(std::size_t most) {
  const auto small = limits::kCommitBytes / most;
  const auto outline = std::string(", CAST(") + sql_stamp(connection_.dialect()) +
                       " AS TEXT) AS stamp, CAST(" + row_size() +
                       " AS TEXT), CASE WHEN kind = 'workflow' THEN 'workflow' END";
  auto found = poll(outline + contents(small), most);
  bool whole = found || found.error().code != Code::kInvalid;
  if (!whole) found = poll(outline, most);
  if (!found) return fail(found.error());
  Batch batch;
  std::vector<RowKey> keys;
  std::size_t bytes = 0, workflows = 0;
  for (Cells& row : *found) {
    const auto size = static_cast<std::size_t>(to_number(row[kSize]));
    batch.held = !row[kHeld].empty();
    if (batch.held || (bytes + size > limits::kCommitBytes && !keys.empty())) break;
    if (!row[kIsWorkflow].empty() && ++workflows > kWorkflowsInBatch) break;
    bytes += size;
    whole &= size <= small;
    keys.push_back({to_number(row[kNumber]), std::move(row[kStamp])});
  }
  batch.more = !batch.held && (found->size() == most || keys.size() < found->size());
  if (bytes > kMostRowBytes) {
    batch.rows.push_back({keys.front(), fail(row_too_large())});
  } else if (whole) {
    batch.rows.reserve(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i)
      batch.rows.push_back({std::move(keys[i]), item_of((*found)[i], kContents)});
  } else if (!keys.empty()) {
    auto rows = read(keys);
    if (!rows) return fail(rows.error());
    batch.rows = std::move(*rows);
  }
  return batch;
}

Result<Batch> Reader::batch_between(Seq first, Seq last, std::size_t most) && {
  range_ = " AND seq BETWEEN " + std::to_string(first) + " AND " + std::to_string(last);
  return batch(most);
}

// A writer locks the table before it draws a number, and unlocks the table after its commit.
Result<void> Reader::advance(Horizon& horizon) {
  const bool is_new = horizon.writers.empty();
  if (is_new) {
    const auto last = connection_.run("SELECT CAST(seq AS TEXT) AS number FROM " + name_.sql() +
                                      " WHERE state = 'PENDING' ORDER BY seq DESC LIMIT 1");
    if (!last) return fail(last.error());
    if (!last->empty()) horizon.next = std::max(horizon.next, to_number(last->at(0).at(0)));
  }
  if (!connection_.is_sqlite() && horizon.next > horizon.settled) {
    const auto open = connection_.run(
        "SELECT virtualtransaction FROM pg_locks WHERE relation = to_regclass(?) AND mode = "
        "'RowExclusiveLock' AND database = "
        "(SELECT oid FROM pg_database WHERE datname = current_database())",
        {name_.sql()});
    if (!open) return fail(open.error());
    if (is_new) horizon.writers = *open;
    std::erase_if(horizon.writers, [&](auto& one) { return std::ranges::count(*open, one) == 0; });
  }
  if (horizon.writers.empty()) horizon.settled = horizon.next;
  return {};
}

// One value that cannot be converted to UTF-8 fails the whole statement, so it is found by halving.
Result<std::vector<Row>> Reader::read(std::span<const RowKey> rows) {
  const Dialect dialect = connection_.dialect();
  auto found = connection_.run(std::string("SELECT CAST(seq AS TEXT) AS number, CAST(") +
                               sql_stamp(dialect) + " AS TEXT) AS stamp" + contents({}) + " FROM " +
                               name_.sql() + " WHERE state = 'PENDING' AND " +
                               is_among(dialect, rows) + " ORDER BY seq");
  std::vector<Row> all;
  if (found) {
    for (Cells& row : *found) all.push_back({{to_number(row[0]), row[1]}, item_of(row, 2)});
  } else if (found.error().code != Code::kInvalid) {
    return fail(found.error());
  } else if (rows.size() == 1) {
    all.push_back(
        {rows[0], fail(Code::kInvalid, "the row cannot be read: " + found.error().message)});
  } else {
    for (const auto half : {rows.first(rows.size() / 2), rows.subspan(rows.size() / 2)}) {
      auto some = read(half);
      if (!some) return some;
      std::ranges::move(*some, std::back_inserter(all));
    }
  }
  return all;
}

Result<std::string> Reader::oldest_writer() {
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
