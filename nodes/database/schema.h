// The names and definitions of the relay's tables (docs/guides/database-outbox.md). Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "nodes/database/database.h"

namespace headrace::database {

inline constexpr const char* kDefaultTable = "headrace_outbox";

// NAME or SCHEMA.NAME, in lower-case letters, digits and `_`, so that quoting changes nothing.
class TableName final {
 public:
  TableName() = default;
  static Result<TableName> parse(std::string_view text);  // kInvalid

  const std::string& text() const { return text_; }
  bool has_schema() const { return text_.find('.') != std::string::npos; }
  std::string bare() const { return text_.substr(text_.find('.') + 1); }  // without its schema
  std::string sql(std::string_view suffix = {}) const;                    // quoted

 private:
  std::string text_ = kDefaultTable;
};

// kInvalid if the name has a schema and the dialect is SQLite.
Result<void> check_name(Dialect dialect, const TableName& name);

// The statements that define the tables, for a migration tool. The outbox table is created last.
// `notify` adds PostgreSQL's trigger, and has no effect for SQLite.
std::vector<std::string> schema(Dialect dialect, const TableName& name, bool notify);
// Like schema(), but for a running program. Several programs may run these statements at once, and
// none waits for a lock if nothing is missing.
std::vector<std::string> creation(Dialect dialect, const TableName& name, bool notify);

// Expressions for the database's time.
const char* sql_now(Dialect dialect);
std::string sql_ago(Dialect dialect, Millis span);

}  // namespace headrace::database
