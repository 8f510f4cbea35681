// The databases that the program reaches by itself, over libsqlite3 and libpq.
#pragma once

#include <optional>

#include "nodes/database/url.h"

namespace headrace::database {

struct Source {
  Dialect dialect = Dialect::kSqlite;
  std::string shown;  // where it is, without a password
  Connect connect;
  bool url_has_password = false;
};

// Takes what parse_url() takes. No database is opened yet. `password_file` is checked now, and read
// again for each connection. kInvalid.
Result<Source> to_source(const std::string& url,
                         const std::optional<std::string>& password_file = {});

// Each takes Url::target.
Source sqlite_source(const std::string& target);  // the file is never created
Result<Source> postgresql_source(const std::string& target,
                                 const std::optional<std::string>& password_file);

}  // namespace headrace::database
