// Database: a connection to somebody else's database, as little of it as a relay needs.
//
// One thread. Each statement commits by itself, and may block for as long as the database takes. After
// an error the connection is let go of, and a new one is made. No error shows a password.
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

using Cells = std::vector<std::string>;  // text or bytes; NULL is empty
using Rows = std::vector<Cells>;

class Database {
 public:
  virtual ~Database() = default;
  virtual Dialect dialect() const = 0;
  // One statement, with a `?` for each of `texts`. What it selects must be text or bytes.
  virtual Result<Rows> run(const std::string& sql, const Cells& texts) = 0;
  // PostgreSQL: whether a notification has come since the last call, or comes within `timeout`.
  virtual Result<bool> notified(Millis timeout) = 0;
};

using Connect = std::function<Result<std::unique_ptr<Database>>()>;

}  // namespace headrace::database
