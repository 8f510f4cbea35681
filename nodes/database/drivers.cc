#include "nodes/database/drivers.h"

namespace headrace::database {

Result<Source> to_source(const std::string& url) {
  return parse_url(url).and_then([](const Url& parsed) -> Result<Source> {
    if (parsed.dialect == Dialect::kSqlite) return sqlite_source(parsed.target);
    return postgresql_source(parsed.target);
  });
}

}  // namespace headrace::database
