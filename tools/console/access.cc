#include "tools/console/access.h"

#include <fcntl.h>
#include <sodium.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "core/base/check.h"
#include "headrace/limits/console.h"
#include "headrace/limits/daemon.h"
#include "nodes/trust/private_file.h"

namespace headrace::console {
namespace {

bool is_same_secret(std::string_view given, std::string_view secret) {
  return !secret.empty() && given.size() == secret.size() &&
         ::sodium_memcmp(given.data(), secret.data(), secret.size()) == 0;
}

// Empty if the header Authorization has another scheme.
}  // namespace

std::string_view bearer_token(std::string_view header) {
  constexpr std::string_view kScheme = "Bearer ";
  const bool is_bearer = header.size() > kScheme.size() &&
                         ::strncasecmp(header.data(), kScheme.data(), kScheme.size()) == 0;
  if (!is_bearer) return {};
  return header.substr(std::min(header.find_first_not_of(' ', kScheme.size()), header.size()));
}

std::string random_token() {
  constexpr std::size_t kRandomBytes = 16;
  HEADRACE_CHECK(::sodium_init() >= 0);
  std::array<unsigned char, kRandomBytes> bytes{};
  ::randombytes_buf(bytes.data(), bytes.size());
  std::array<char, 2 * kRandomBytes + 1> hex{};
  return ::sodium_bin2hex(hex.data(), hex.size(), bytes.data(), bytes.size());
}

Result<std::string> token_from_file(const std::filesystem::path& path) {
  if (!runtime::is_visible(path)) {
    const auto created = runtime::create_private_file(path, random_token() + '\n');
    if (!created && created.error().code != Code::kInUse) return fail(created.error());
  }
  auto file = runtime::PrivateFile::open(path, O_RDONLY);
  if (!file) return fail(file.error());
  auto token = file->read(limits::kSecretFileBytes).map(runtime::ascii_of);
  if (!token) return token;
  if (const auto hidden = file->check_secret(); !hidden) return fail(hidden.error());
  token->erase(token->find_last_not_of(" \n") + 1);
  token->erase(0, token->find_first_not_of(" \n"));
  const auto fits_a_link = [](unsigned char byte) {
    return std::isalnum(byte) != 0 || byte == '-' || byte == '_';
  };
  if (token->size() >= limits::kConsoleShortestToken &&
      token->size() <= limits::kConsoleLongestToken && std::ranges::all_of(*token, fits_a_link))
    return token;
  return fail(Code::kInvalid,
              "the token in " + path.string() + " must have " +
                  std::to_string(limits::kConsoleShortestToken) + " to " +
                  std::to_string(limits::kConsoleLongestToken) +
                  " letters, digits, '-' or '_'; remove the file to get a new token");
}

std::string host_name_in(std::string_view text) {
  const bool has_port = text.find(':') != std::string_view::npos && !text.ends_with(']');
  auto endpoint =
      transport::Endpoint::parse("tcp://" + std::string(text) + (has_port ? "" : ":80"));
  if (!endpoint || endpoint->host == "*") return "";
  for (char& byte : endpoint->host)
    byte = static_cast<char>(std::tolower(static_cast<unsigned char>(byte)));
  return endpoint->host;
}

bool Access::knows_host(std::string_view host_header) const {
  const transport::Endpoint named{host_name_in(host_header)};
  if (named.host.empty()) return false;
  if (named.host == "localhost" || std::ranges::count(further_hosts, named.host) > 0) return true;
  // Nobody can rebind a numeric address.
  return named.is_numeric() &&
         (named.is_loopback() || named.host == listen.host || listen.is_wildcard());
}

bool Access::has_token(std::string_view token_header, std::string_view authorization_header) const {
  const auto is_token = [this](std::string_view given) {
    return is_same_secret(given, token) || is_same_secret(given, page_token);
  };
  return is_token(token_header) || is_token(bearer_token(authorization_header));
}

bool Access::has_metrics_token(std::string_view authorization_header) const {
  return is_same_secret(bearer_token(authorization_header), metrics_token);
}

}  // namespace headrace::console
