// The databases that the program reaches by itself, over libsqlite3 and libpq.
#pragma once

#include "nodes/database/database.h"

namespace headrace::database {

struct Source {
  std::string shown;  // where it is, without a password
  Connect connect;
};

// sqlite:FILE or postgresql://...; nothing is opened yet. kInvalid does not repeat it.
Result<Source> to_source(const std::string& url);

Source sqlite_source(const std::string& file);  // which is never created
Result<Source> postgresql_source(const std::string& url);

}  // namespace headrace::database
