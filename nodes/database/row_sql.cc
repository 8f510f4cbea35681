#include "nodes/database/row_sql.h"

#include <algorithm>
#include <set>
#include <utility>

namespace headrace::database {

// The rows of one transaction share their stamp, so a backlog has few.
const char* sql_stamp(Dialect dialect) {
  return dialect == Dialect::kSqlite ? "hex(created)" : "xid";
}

// Consecutive numbers are one range: none of them can be another transaction's.
std::string has_number(std::span<const RowKey> rows) {
  std::vector<Seq> numbers;
  numbers.reserve(rows.size());
  for (const RowKey& row : rows) numbers.push_back(row.seq);
  std::ranges::sort(numbers);
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  if (numbers.front() + (std::ssize(numbers) - 1) == numbers.back()) {
    return "seq BETWEEN " + std::to_string(numbers.front()) + " AND " +
           std::to_string(numbers.back());
  }
  std::string list;
  for (const Seq number : numbers) list += (list.empty() ? "" : ",") + std::to_string(number);
  return "seq IN (" + list + ")";
}

std::string is_among(Dialect dialect, std::span<const RowKey> rows) {
  std::set<std::string_view> stamps;
  for (const RowKey& row : rows) stamps.insert(row.stamp);
  const bool sqlite = dialect == Dialect::kSqlite;
  std::string list;
  const char* separator = "";
  for (const auto one : stamps)
    list.append(std::exchange(separator, sqlite ? "','" : ",")).append(one);
  // PostgreSQL plans one literal much sooner than many.
  return "(" + has_number(rows) + " AND " + sql_stamp(dialect) +
         (sqlite ? " IN ('" + list + "'))" : " = ANY ('{" + list + "}'))");
}

}  // namespace headrace::database
