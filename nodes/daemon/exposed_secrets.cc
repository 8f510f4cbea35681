#include "nodes/daemon/exposed_secrets.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "nodes/daemon/secrets.h"
#include "nodes/database/drivers.h"
#include "nodes/database/secret_file.h"

namespace headrace::daemon {
namespace {

constexpr std::array<std::string_view, 5> kSecretFileKeys{"password-file", "database-password-file",
                                                          "url-file", "header-file", "body-file"};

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

std::vector<std::string> find_exposed_secrets(const std::vector<KeyValue>& settings,
                                              const std::string& config_file) {
  std::set<std::string> files;
  for (const auto& setting : settings) {
    const auto key = dashed_key(setting.key);
    for (const auto& value : setting_lines(setting.text)) {
      if (std::ranges::count(kSecretFileKeys, key) > 0) files.insert(value);
      if (!config_file.empty() && holds_password(key, value)) files.insert(config_file);
    }
  }
  std::vector<std::string> warnings;
  for (const auto& file : files) {
    if (auto warning = database::exposure_of_secret_file(file))
      warnings.push_back(std::move(*warning));
  }
  return warnings;
}

void log_exposed_secrets(const std::vector<std::string>& warnings, const Log& log) {
  for (const auto& warning : warnings) log(LogCode::warning("security.secret_readable"), warning);
}

}  // namespace headrace::daemon
