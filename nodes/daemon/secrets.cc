#include "nodes/daemon/secrets.h"

#include <algorithm>

#include "core/base/text.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {
namespace {

constexpr std::string_view kHidden = "***";
constexpr std::string_view kBlank = " \t\r\n";  // ends a URL inside other text
constexpr std::string_view kAfterUrl = "\"'),;";
constexpr auto kNowhere = std::string_view::npos;

// The length of "https://" at the start of `url`, or 0. libcurl accepts one to three slashes.
std::size_t scheme_length(std::string_view url) {
  const auto colon = url.find(":/");
  const auto in_scheme = [](char c) { return is_letter_or_digit(c) || c == '+'; };
  if (colon == kNowhere || !std::ranges::all_of(url.substr(0, colon), in_scheme)) return 0;
  return std::min(url.find_first_not_of('/', colon + 1), url.size());
}

// False for "user:pass", which is what precedes a slash in a password.
bool is_host_and_port(std::string_view text) {
  const bool bracketed = text.starts_with('[') && text.find(']') != kNowhere;
  const auto host = text.substr(0, bracketed ? text.find(']') + 1 : text.find(':'));
  const auto port = text.substr(host.size());
  const auto in_host = [](char c) {
    return is_letter_or_digit(c) || static_cast<unsigned char>(c) >= 0x80 ||
           std::string_view(".-_[]:%").find(c) != kNowhere;
  };
  return std::ranges::all_of(host, in_host) && port.find_first_not_of(":0123456789") == kNowhere;
}

// The end of the URL that begins at `begin`. A URL in quotes may hold spaces.
std::size_t end_of_url(std::string_view text, std::size_t begin) {
  const char before = begin == 0 ? ' ' : text[begin - 1];
  const auto quote = before == '"' || before == '\'' ? text.find(before, begin) : kNowhere;
  const auto blank = text.find_first_of(kBlank, quote == kNowhere ? begin : quote);
  return text.substr(0, blank).find_last_not_of(kAfterUrl) + 1;
}

// Any header may hold a token, so only the names are shown.
std::string header_names(std::string_view headers) {
  std::string out;
  for (const auto& header : setting_lines(headers)) {
    const auto end = header.find_first_of(": ");
    if (!out.empty()) out += ", ";
    if (end != kNowhere && header[end] == ':') out += header.substr(0, end) + ": ";
    out += kHidden;
  }
  return out;
}

}  // namespace

std::string shown_url(std::string_view url) {
  std::string out(url.substr(0, scheme_length(url)));
  url.remove_prefix(out.size());
  if (out.ends_with("///") && !url.empty()) return out.append(kHidden);  // a path, or a host
  const auto authority = url.substr(0, url.find_first_of("/?#"));
  const auto rest = url.substr(authority.size());
  const auto host = authority.substr(authority.rfind('@') + 1);
  if (!is_host_and_port(host)) return out.append(kHidden);
  if (host.size() < authority.size()) out.append(kHidden).append("@");
  out.append(host).append(rest.substr(0, 1));
  return rest.size() > 1 ? out.append(kHidden) : out;
}

std::string without_secrets(std::string_view text) {
  std::string out;
  for (auto begin = text.find("://"); begin != kNowhere; begin = text.find("://")) {
    while (begin > 0 && is_letter_or_digit(text[begin - 1])) --begin;
    const auto end = end_of_url(text, begin);
    out.append(text.substr(0, begin)).append(shown_url(text.substr(begin, end - begin)));
    text.remove_prefix(end);
  }
  return out.append(text);
}

wire::RegistrationText without_secrets(wire::RegistrationText text) {
  for (auto& [key, value] : text.settings) {
    const auto known = dashed_key(key);
    if (known == "password" || known == "body") {
      value = kHidden;
    } else if (known == "header") {
      value = header_names(value);
    } else {
      value = known == "url" ? shown_url(value) : without_secrets(value);
    }
  }
  return text;
}

}  // namespace headrace::daemon
