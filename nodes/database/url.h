// The URL of a database, as the daemon and the Python package take it. No error repeats the URL,
// which may hold a password.
#pragma once

#include "nodes/database/database.h"

namespace headrace::database {

inline constexpr const char* kUnreadableUrl =
    "the URL cannot be read: use only the parameters that libpq knows, and in a password write %40 "
    "for @, %2F for / and %25 for %";

inline constexpr const char* kPasswordTwice = "the URL also holds a password; remove it there";
inline constexpr const char* kSqliteHasNoPassword = "an SQLite database has no password";

struct Url {
  Dialect dialect = Dialect::kSqlite;
  std::string target;  // what follows "sqlite:", or a URL for libpq
};

// "sqlite", "sqlite3", "postgresql" or "postgres", in any letter case. kInvalid.
Result<Dialect> parse_dialect(std::string_view name);

// sqlite:FILE or postgresql://... The name of a driver, as in postgresql+asyncpg://, is ignored.
// kInvalid.
Result<Url> parse_url(const std::string& url);

// The file that an SQLite target names now. sqlite:///a.db means /a.db as a URL, and ./a.db to
// SQLAlchemy. The relative path is taken only if it exists and the absolute one does not.
std::string sqlite_file(const std::string& target);

}  // namespace headrace::database
