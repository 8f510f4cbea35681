// The database drivers that are built into the program: libsqlite3 and libpq.
#pragma once

#include <optional>

#include "nodes/database/url.h"

namespace headrace::database {

struct Source {
  Dialect dialect = Dialect::kSqlite;
  std::string shown;  // The location for messages, without a password.
  Connect connect;
  bool url_has_password = false;
};

// Accepts the same URLs as parse_url(), and opens no database. `password_file` is checked now, and
// read again for each connection. kInvalid.
Result<Source> to_source(const std::string& url,
                         const std::optional<std::string>& password_file = {});

// Each takes Url::target.
Source sqlite_source(const std::string& target);  // Never creates the file.
Result<Source> postgresql_source(const std::string& target,
                                 const std::optional<std::string>& password_file);

}  // namespace headrace::database
