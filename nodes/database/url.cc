#include "nodes/database/url.h"

#include <unistd.h>

#include "core/base/words.h"

namespace headrace::database {

Result<Dialect> parse_dialect(std::string_view name) {
  const auto plain = plain_name(name);
  if (plain == "sqlite" || plain == "sqlite3") return Dialect::kSqlite;
  if (plain == "postgresql" || plain == "postgres") return Dialect::kPostgresql;
  return fail(Code::kInvalid, "unknown dialect: give sqlite or postgresql");
}

Result<Url> parse_url(const std::string& url) {
  const auto colon = url.find(':');
  const auto dialect = parse_dialect(url.substr(0, url.find_first_of("+:")));
  const auto rest = colon == std::string::npos ? std::string() : url.substr(colon + 1);
  if (dialect == Dialect::kSqlite && !rest.empty() && rest != "//" && !rest.ends_with(":memory:"))
    return Url{*dialect, rest};
  if (dialect != Dialect::kPostgresql || !rest.starts_with("//"))
    return fail(Code::kInvalid, "give sqlite:FILE or postgresql://USER@HOST/NAME");
  // Otherwise a piece of the password would be taken for the host, and errors would show it.
  if (rest.find('@') != std::string::npos && rest.rfind('@') != rest.find_first_of("@/", 2))
    return fail(Code::kInvalid, kUnreadableUrl);
  return Url{*dialect, "postgresql:" + rest};
}

std::string sqlite_file(const std::string& target) {
  if (!target.starts_with("///") || ::access(target.c_str(), F_OK) == 0) return target;
  auto relative = target.substr(3);
  return ::access(relative.c_str(), F_OK) == 0 ? relative : target;
}

}  // namespace headrace::database
