// RowUpdater: writes the outcomes of rows to an outbox table, and erases old rows. One thread; all
// calls block, and fail as the Connection does.
#pragma once

#include <span>

#include "nodes/database/connection.h"
#include "nodes/database/row.h"

namespace headrace::database {

class RowUpdater final {
 public:
  RowUpdater(Connection& connection, const TableName& name)
      : connection_(connection), name_(name) {}

  // kStore if the database silently leaves a row PENDING.
  Result<void> mark(const RowOutcomes& verdicts, bool keep_sent);
  // Erases some rows that have been in `state` for longer than `keep`. True: more may be due.
  Result<bool> purge(const char* state, Millis keep);

 private:
  std::string set_state(const char* state) const;
  Result<void> change(const std::string& statement, const Cells& texts,
                      std::span<const RowKey> rows);
  Result<void> replace(const char* state, const std::string& statement, const Cells& texts,
                       std::span<const RowKey> rows);
  // Marks rows as DEAD or DUPLICATE, and writes each row's text to its column `error`.
  Result<void> mark_remarks(bool dead, std::span<const RowError> remarks);

  Connection& connection_;
  const TableName& name_;
};

}  // namespace headrace::database
