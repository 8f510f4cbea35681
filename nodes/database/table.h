// Table: the outbox in somebody else's database, over one connection. All that a relay says in SQL to
// its rows.
//
// Rows are found by their state, never by the last number seen, since numbers are not in the order of
// commits. One thread; all calls block, and fail as the Connection does.
#pragma once

#include <span>

#include "nodes/database/connection.h"
#include "nodes/database/row.h"

namespace headrace::database {

// The first rows that wait, by their numbers.
struct Head {
  std::vector<Seq> ready{};
  bool held = false;   // the next one is younger than a transaction that writes here and is open
  bool more = false;   // the batch is full
  bool large = false;  // the one row that is ready is too large to be read
};

class Table final {
 public:
  Table(Connection& connection, const TableName& name) : connection_(connection), name_(name) {}

  // Leaves out the rows `but`, which are relayed already or about to be.
  Result<Head> head(std::size_t most, std::span<const RowKey> but);
  Result<std::vector<Row>> read(const Head& head);
  // Writes what became of the rows. kStore if the database silently leaves one PENDING.
  Result<void> mark(const Verdicts& verdicts, bool keep_sent);
  // Erases some rows that have been in `state` for longer than `keep`. True: more may be due.
  Result<bool> purge(const char* state, Millis keep);
  // Says in words which open transaction has made a Head `held`.
  Result<std::string> oldest_writer();

 private:
  const char* stamp() const;
  std::string is_among(std::span<const RowKey> rows) const;
  std::string set_state(const char* state) const;
  Result<std::vector<Row>> read_apart(std::span<const Seq> rows);
  Result<std::vector<Row>> select(std::span<const Seq> rows);
  Result<std::vector<Row>> refuse(Seq row, const std::string& condition, const std::string& why);
  Result<void> change(const std::string& statement, const Cells& texts,
                      std::span<const RowKey> rows);
  Result<void> replace(const char* state, const std::string& statement, const Cells& texts,
                       std::span<const RowKey> rows);
  Result<void> mark_remarks(bool dead, std::span<const Remark> remarks);

  Connection& connection_;
  const TableName& name_;
};

}  // namespace headrace::database
