#include "transport/address.h"

#include <algorithm>

#include "core/base/words.h"

namespace headrace::transport {
namespace {

std::string_view trimmed_address(std::string_view text) {
  constexpr std::string_view kWhiteSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

}  // namespace

std::string complete_address(std::string_view typed, std::uint16_t default_port) {
  auto address = trimmed_address(typed);
  if (const auto scheme = address.find("://"); scheme != std::string_view::npos) {
    if (plain_name(address.substr(0, scheme)) != "tcp") return std::string(typed);
    address.remove_prefix(scheme + 3);
  }
  if (address.ends_with('/')) address.remove_suffix(1);
  if (address.empty()) return std::string(typed);
  const std::string rest(address);
  if (rest.find_first_not_of("0123456789") == std::string::npos) return "tcp://127.0.0.1:" + rest;
  const auto colons = std::ranges::count(rest, ':');
  if (colons == 0 || rest.ends_with(']'))
    return "tcp://" + rest + ":" + std::to_string(default_port);
  return (rest.starts_with(':') && colons == 1 ? "tcp://127.0.0.1" : "tcp://") + rest;
}

Result<Endpoint> parse_address(std::string_view typed, std::uint16_t default_port) {
  return Endpoint::parse(complete_address(typed, default_port));
}

std::vector<std::string> split_addresses(std::string_view list) {
  std::vector<std::string> items;
  for (std::size_t begin = 0; begin <= list.size();) {
    const auto end = std::min(list.find(',', begin), list.size());
    items.emplace_back(trimmed_address(list.substr(begin, end - begin)));
    begin = end + 1;
  }
  return items;
}

}  // namespace headrace::transport
