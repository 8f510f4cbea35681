#include "nodes/database/drivers.h"

namespace headrace::database {

Result<Source> to_source(const std::string& url) {
  constexpr std::string_view kSqlite = "sqlite:";
  if (url.starts_with(kSqlite) && url != kSqlite) return sqlite_source(url.substr(kSqlite.size()));
  if (url.starts_with("postgresql://") || url.starts_with("postgres://"))
    return postgresql_source(url);
  return fail(Code::kInvalid, "give sqlite:FILE or postgresql://USER@HOST/NAME");
}

}  // namespace headrace::database
