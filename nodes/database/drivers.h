// The databases that the program reaches by itself, over libsqlite3 and libpq.
#pragma once

#include "nodes/database/url.h"

namespace headrace::database {

struct Source {
  Dialect dialect = Dialect::kSqlite;
  std::string shown;  // where it is, without a password
  Connect connect;
};

// Takes what parse_url() takes. Nothing is opened yet.
Result<Source> to_source(const std::string& url);

// Each takes Url::target.
Source sqlite_source(const std::string& target);  // the file is never created
Result<Source> postgresql_source(const std::string& target);

}  // namespace headrace::database
