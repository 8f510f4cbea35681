// Table: the outbox in somebody else's database, over one connection. All that a relay says in SQL to its
// rows.
//
// Rows are found by their state, never by the last number seen, since numbers are not in the order of
// commits. One thread; all calls block, and fail as the Database does.
#pragma once

#include <span>

#include "nodes/database/item.h"
#include "nodes/database/schema.h"

namespace headrace::database {

using Seq = std::int64_t;

// The first rows that wait, by their numbers.
struct Head {
  std::vector<Seq> ready{};
  bool held = false;  // the next one is younger than a transaction that writes here and is open
  bool more = false;  // the batch is full
};

struct Row {
  Seq seq = 0;
  Result<Item> item;
};

class Table final {
 public:
  Table(std::unique_ptr<Database> database, TableName name)
      : database_(std::move(database)), name_(std::move(name)) {}

  // Before all else. Makes the tables if they are not there, and tells whether it did.
  Result<bool> prepare();
  Result<Rows> run(const std::string& sql, const Cells& texts);  // as Database::run()

  Result<Head> head(std::size_t most, std::span<const Seq> but);
  Result<std::vector<Row>> read(std::span<const Seq> rows);
  Result<void> mark_sent(std::span<const Seq> rows, bool keep);
  Result<void> mark_dead(Seq row, const std::string& why);
  // Erases some of those that were SENT longer ago, and tells whether there were any.
  Result<bool> purge(Millis keep);
  // Whether somebody else has committed since the last call, or does within about `timeout`.
  Result<bool> changed(Millis timeout);

 private:
  bool is_sqlite() const { return database_->dialect() == Dialect::kSqlite; }
  Result<void> run_all(const std::vector<std::string>& statements);

  std::unique_ptr<Database> database_;
  TableName name_;
  Rows version_;  // SQLite's, when it was last asked
};

std::int64_t to_number(const std::string& cell);  // 0 if it is none

}  // namespace headrace::database
