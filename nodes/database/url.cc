#include "nodes/database/url.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>

#include "core/base/words.h"

namespace headrace::database {
namespace {

bool has_bad_port(std::string_view hosts) {
  while (!hosts.empty()) {
    auto host = hosts.substr(0, hosts.find(','));
    hosts.remove_prefix(std::min(host.size() + 1, hosts.size()));
    host.remove_prefix(host.rfind(']') + 1);
    const auto port = host.substr(std::min(host.find(':'), host.size()));
    if (port.find_first_not_of("0123456789", 1) != std::string_view::npos) return true;
  }
  return false;
}

// Whether libpq would take a piece of the password for the user, the host, the port or the name of
// the database, all of which errors show. `text` follows "postgresql://".
bool misplaces_password(std::string text) {
  for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const auto at = text.rfind('@');
  if (at != std::string::npos && at != text.find_first_of("@/")) return true;
  const auto user = text.substr(0, at + 1);
  const auto place = text.substr(user.size(), text.find('?', user.size()) - user.size());
  return user.find("password=", user.find('?')) != std::string::npos ||
         place.find("password=") != std::string::npos ||
         has_bad_port(place.substr(0, place.find('/')));
}

}  // namespace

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
  if (dialect == Dialect::kSqlite && rest.starts_with("//") && rest.find('@') < rest.find('/', 2))
    return fail(Code::kInvalid, kSqliteHasNoPassword);
  if (dialect == Dialect::kSqlite && !rest.empty() && rest != "//" && !rest.ends_with(":memory:"))
    return Url{*dialect, rest};
  if (dialect != Dialect::kPostgresql || !rest.starts_with("//"))
    return fail(Code::kInvalid, "give sqlite:FILE or postgresql://USER@HOST/NAME");
  if (misplaces_password(rest.substr(2))) return fail(Code::kInvalid, kUnreadableUrl);
  return Url{*dialect, "postgresql:" + rest};
}

std::string sqlite_file(const std::string& target) {
  if (!target.starts_with("///") || ::access(target.c_str(), F_OK) == 0) return target;
  auto relative = target.substr(3);
  return ::access(relative.c_str(), F_OK) == 0 ? relative : target;
}

}  // namespace headrace::database
