#include "transport/address.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/words.h"

namespace headrace::transport {

std::string complete_address(std::string_view typed, std::uint16_t default_port) {
  auto address = trim_ends(typed);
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
    items.emplace_back(trim_ends(list.substr(begin, end - begin)));
    begin = end + 1;
  }
  return items;
}

}  // namespace headrace::transport
