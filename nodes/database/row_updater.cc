#include "nodes/database/row_updater.h"

#include <algorithm>

#include "nodes/database/row_sql.h"

namespace headrace::database {
namespace {

constexpr std::size_t kRemarksAtOnce = 200;  // The time for a CASE is quadratic in its branches.
constexpr std::int64_t kPurgedAtOnce = 10'000;
constexpr int kRenumberings = 1'000;  // For one row in one pass.

std::int64_t changed_by(const Rows& answer) { return to_number(answer.at(0).at(0)); }

}  // namespace

Result<void> RowUpdater::mark(const RowOutcomes& verdicts, bool keep_sent) {
  Result<void> done;
  if (!verdicts.sent.empty()) {
    done = keep_sent ? replace("SENT", set_state("SENT") + "NULL", {}, verdicts.sent)
                     : change("DELETE FROM " + name_.sql(), {}, verdicts.sent);
  }
  return done.and_then([&] { return mark_remarks(true, verdicts.dead); }).and_then([&] {
    return mark_remarks(false, verdicts.duplicates);
  });
}

std::string RowUpdater::set_state(const char* state) const {
  return "UPDATE " + name_.sql() + " SET state = '" + state +
         "', marked = " + sql_now(connection_.dialect()) + ", error = ";
}

// Fewer rows change if another relay has marked some. Only rows that still wait are a fault.
Result<void> RowUpdater::change(const std::string& statement, const Cells& texts,
                                std::span<const RowKey> rows) {
  const auto where = " WHERE state = 'PENDING' AND " + is_among(connection_.dialect(), rows);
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

// After a restart of the sequence, deletes the older rows in `state` with the same primary keys.
Result<void> RowUpdater::replace(const char* state, const std::string& statement,
                                 const Cells& texts, std::span<const RowKey> rows) {
  auto done = change(statement, texts, rows);
  if (done || done.error().code != Code::kInUse) return done;
  return connection_
      .run("DELETE FROM " + name_.sql() + " WHERE state = '" + state + "' AND " + has_number(rows))
      .and_then([&](const Rows&) { return change(statement, texts, rows); });
}

Result<void> RowUpdater::mark_remarks(bool dead, std::span<const RowError> remarks) {
  const char* state = dead ? "DEAD" : "DUPLICATE";
  for (std::size_t first = 0; first < remarks.size(); first += kRemarksAtOnce) {
    const auto some = remarks.subspan(first, std::min(kRemarksAtOnce, remarks.size() - first));
    auto sql = set_state(state) + "CASE seq";
    Cells texts;
    std::vector<RowKey> rows;
    for (const RowError& one : some) {
      sql += " WHEN " + std::to_string(one.key.seq) + " THEN ?";
      texts.push_back(connection_.storable(one.text));
      rows.push_back(one.key);
    }
    sql += " END";
    auto done = dead ? change(sql, texts, rows) : replace(state, sql, texts, rows);
    // A DEAD row is never deleted, so the new row draws sequence numbers until it finds a free one.
    for (int i = 0; dead && !done && done.error().code == Code::kInUse && i < kRenumberings; ++i)
      done = change(sql + ", seq = DEFAULT", texts, rows);
    if (!done) return done;
  }
  return {};
}

// The query comes first, because even a DELETE that finds nothing takes SQLite's write lock.
Result<bool> RowUpdater::purge(const char* state, Millis keep) {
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

}  // namespace headrace::database
