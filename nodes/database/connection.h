// Connection: the relay's connection to a database, set up not to disturb the application.
//
// In PostgreSQL it changes no setting of the session, because a pooler hands the session on to the
// application. One thread; all calls block, and fail as the Database does.
#pragma once

#include "nodes/database/file_watch.h"
#include "nodes/database/schema.h"
#include "nodes/database/watchdog.h"

namespace headrace::database {

class Connection final {
 public:
  // `watchdog` and `files` outlive the connection.
  Connection(std::unique_ptr<Database> database, Watchdog& watchdog, FileWatch& files);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Call this first. The server cancels a statement after `timeout`.
  Result<void> set_up(Millis timeout);
  Result<Rows> run(const std::string& sql, const Cells& texts = {});  // See Database::run().

  // Lets notifications of the table end wait(). Does nothing behind a pooler.
  Result<void> listen(const TableName& table);
  Result<void> wait(Millis time);
  // Call this before each pass. kStore if the SQLite file is no longer the one that was opened.
  Result<void> check_file();

  Dialect dialect() const { return database_->dialect(); }
  bool is_sqlite() const { return dialect() == Dialect::kSqlite; }
  bool is_in_memory() const { return is_sqlite() && !has_file_; }
  // An expression that selects a text column as UTF-8, or as bytes if the encoding is unknown.
  std::string utf8_of(const std::string& column) const;
  // `text` with `?` for each character that the database may be unable to hold.
  std::string storable(std::string text) const;

 private:
  Result<void> set_up_sqlite();
  Result<void> set_up_postgresql(Millis timeout);

  std::unique_ptr<Database> database_;
  Watchdog& watchdog_;
  FileWatch& files_;
  int socket_ = -1;         // A duplicate, so that the watchdog never uses a reused descriptor.
  std::string convert_to_;  // Empty if both ends use UTF-8.
  bool direct_ = false, listening_ = false, has_file_ = false;
};

std::int64_t to_number(const std::string& cell);  // Returns 0 if the cell is not a number.

}  // namespace headrace::database
