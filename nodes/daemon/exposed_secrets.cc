#include "nodes/daemon/exposed_secrets.h"

#include <fcntl.h>
#include <strings.h>

#include <algorithm>
#include <string_view>

#include "nodes/daemon/secrets.h"
#include "nodes/database/drivers.h"
#include "nodes/trust/private_file.h"

namespace headrace::daemon {
namespace {

// Many URLs, headers and bodies are no secret, so only the certain cases count.
bool holds_password(const std::string& key, const std::string& text) {
  constexpr std::string_view kAuthorization = "Authorization:";
  if (key == "header")
    return ::strncasecmp(text.c_str(), kAuthorization.data(), kAuthorization.size()) == 0;
  if (key == "url") return shown_url(text).find('@') != std::string::npos;
  if (key != "database") return key == "password";
  const auto source = database::to_source(text);
  return source && source->url_has_password;
}

}  // namespace

Result<void> check_passwords_are_hidden(const std::vector<KeyValue>& settings,
                                        const std::filesystem::path& config_file) {
  const bool has_password = std::ranges::any_of(settings, [](const KeyValue& setting) {
    return std::ranges::any_of(setting_lines(setting.text), [&](const std::string& value) {
      return holds_password(dashed_key(setting.key), value);
    });
  });
  if (!has_password) return {};
  const auto file = runtime::PrivateFile::open(config_file, O_RDONLY | O_NONBLOCK);
  const auto hidden = file ? file->check_hidden() : Result<void>();
  if (hidden) return {};
  return fail(Code::kInvalid, "the configuration holds a password, and " + hidden.error().message);
}

}  // namespace headrace::daemon
