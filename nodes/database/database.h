// Database: the minimal interface that a relay needs to an application's database.
//
// One thread. Each statement commits by itself, and may block for as long as the database takes. No
// error shows a password.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::database {

enum class Dialect : std::uint8_t { kSqlite, kPostgresql };

using Cells = std::vector<std::string>;  // Text or bytes. NULL is an empty string.
using Rows = std::vector<Cells>;

class Database {
 public:
  virtual ~Database() = default;
  virtual Dialect dialect() const = 0;
  // One statement, with a `?` for each of `texts`. What it selects must be text or bytes. A
  // statement that selects nothing returns one cell, with the number of rows that it changed.
  // Errors have the codes of code_of_sqlstate(), or kUnreachable.
  virtual Result<Rows> run(const std::string& sql, const Cells& texts) = 0;

  // PostgreSQL: from now on each statement runs in a READ COMMITTED transaction that begins with
  // the statement `sql`, all in one round trip. The session itself is never changed.
  virtual void begin_with(const std::string& /*sql*/) {}
  // PostgreSQL: whether a notification has come since the last call, or comes within `timeout`.
  virtual Result<bool> notified(Millis /*timeout*/) { return false; }
  // PostgreSQL: the process id that the other end gave at the start. A pooler invents one.
  virtual int backend_pid() const { return 0; }
  virtual int socket() const { return -1; }

  // SQLite: the path that was opened, if known. SQLite's own report resolves symbolic links.
  virtual std::string path() const { return {}; }
};

using Connect = std::function<Result<std::unique_ptr<Database>>()>;

// kInvalid: a value cannot be converted. kInUse: a unique key is taken. kStore: anything else.
inline Code code_of_sqlstate(std::string_view state) {
  if (state.starts_with("22")) return Code::kInvalid;
  return state == "23505" ? Code::kInUse : Code::kStore;
}

}  // namespace headrace::database
