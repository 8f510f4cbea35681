// The tables in somebody else's database, and their names. docs/DATABASES.md. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "nodes/database/database.h"

namespace headrace::database {

inline constexpr const char* kDefaultTable = "headrace_outbox";

// NAME or SCHEMA.NAME, of small letters, digits and `_`: so it means the same with quotes and without.
class TableName final {
 public:
  TableName() = default;
  static Result<TableName> parse(std::string_view text);  // kInvalid

  const std::string& text() const { return text_; }
  std::string bare() const { return text_.substr(text_.find('.') + 1); }  // without its schema
  std::string sql(std::string_view suffix = {}) const;                    // quoted

 private:
  std::string text_ = kDefaultTable;
};

// The statements that make what is missing. The outbox is the last to appear. kInvalid: a schema in SQLite.
Result<std::vector<std::string>> schema(Dialect dialect, const TableName& name);

// Expressions for the database's time: now, and `?` seconds ago.
const char* sql_now(Dialect dialect);
const char* sql_ago(Dialect dialect);

}  // namespace headrace::database
