#include "nodes/database/drivers.h"

namespace headrace::database {

Result<Source> to_source(const std::string& url, const std::optional<std::string>& password_file) {
  return parse_url(url).and_then([&](const Url& parsed) -> Result<Source> {
    if (parsed.dialect != Dialect::kSqlite) return postgresql_source(parsed.target, password_file);
    if (password_file) return fail(Code::kInvalid, kSqliteHasNoPassword);
    return sqlite_source(parsed.target);
  });
}

}  // namespace headrace::database
