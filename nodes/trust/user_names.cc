#include "nodes/trust/user_names.h"

#include <pwd.h>

#include <charconv>
#include <vector>

#include "core/base/utf8.h"

namespace headrace::runtime {
namespace {

constexpr std::size_t kUserEntryBytes = std::size_t{64} << 10;

}  // namespace

Result<uid_t> user_named(const std::string& name) {
  uid_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error == std::errc{} && end == name.data() + name.size()) return number;
  std::vector<char> buffer(kUserEntryBytes);
  passwd entry{};
  passwd* found = nullptr;
  if (name.find('\0') == std::string::npos)
    ::getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr) return found->pw_uid;
  return fail(Code::kInvalid,
              "this machine has no user " + shown(name) + "; give a login name or a user ID");
}

std::string name_of_user(uid_t user) {
  std::vector<char> buffer(kUserEntryBytes);
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? std::string(found->pw_name) : std::to_string(user);
}

}  // namespace headrace::runtime
