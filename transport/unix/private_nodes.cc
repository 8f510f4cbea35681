#include "transport/unix/private_nodes.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "transport/unix/unix_socket.h"

namespace headrace::transport {
namespace {

constexpr std::string_view kPrivatePrefix = "headrace-private-";

std::string private_name(PrivateNode node) {
  Endpoint& at = node.endpoint;
  if (at.is_wildcard()) at.host = at.host == "::" ? "::1" : "127.0.0.1";
  return std::string(kPrivatePrefix) + std::to_string(node.cluster) + '-' +
         std::to_string(node.discovery) + '-' + std::to_string(at.port) + '-' + at.host;
}

// Takes a number and the dash after it off the front of `text`.
template <typename Number>
bool take_name_part(std::string_view& text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (error != std::errc{} || !text.starts_with('-')) return false;
  text.remove_prefix(1);
  return true;
}

std::optional<PrivateNode> parse_private_name(std::string_view rest) {
  PrivateNode node;
  if (!take_name_part(rest, node.cluster) || !take_name_part(rest, node.discovery) ||
      !take_name_part(rest, node.endpoint.port)) {
    return std::nullopt;
  }
  node.endpoint.host = rest;
  const bool valid = node.endpoint.is_numeric() && check_dialable(node.endpoint);
  return valid ? std::optional(std::move(node)) : std::nullopt;
}

}  // namespace

PrivateNodeName::PrivateNodeName(PrivateNode node)
    : socket_(unix_bind(private_name(std::move(node)))) {}

std::vector<PrivateNode> find_private_nodes() {
  const Descriptor file(::open("/proc/thread-self/net/unix", O_RDONLY | O_CLOEXEC));
  std::string table;
  std::array<char, 16384> part{};
  for (ssize_t got = 0; file && (got = ::read(file.get(), part.data(), part.size())) > 0;)
    table.append(part.data(), static_cast<std::size_t>(got));
  return parse_private_nodes(table);
}

std::vector<PrivateNode> parse_private_nodes(std::string_view table) {
  // The kernel shows the zero byte that begins an abstract name as `@`.
  const std::string start = " @" + std::string(kPrivatePrefix);
  std::vector<PrivateNode> nodes;
  for (auto at = table.find(start); at != std::string_view::npos; at = table.find(start)) {
    table.remove_prefix(at + start.size());
    const auto name = table.substr(0, table.find('\n'));
    table.remove_prefix(name.size());
    if (auto node = parse_private_name(name)) nodes.push_back(std::move(*node));
  }
  return nodes;
}

}  // namespace headrace::transport
