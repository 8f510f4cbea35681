#include "nodes/daemon/actions/proxy.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <optional>
#include <string_view>

#include "transport/endpoint.h"
#include "transport/system/interfaces.h"

namespace headrace::daemon {
namespace {

std::string mapped(std::string_view text, int (*change)(int)) {
  std::string out(text);
  for (char& c : out) c = static_cast<char>(change(static_cast<unsigned char>(c)));
  return out;
}

// The host in lower case, without brackets or a trailing dot.
std::string plain(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.ends_with('.')) host.remove_suffix(1);
  return mapped(host, std::tolower);
}

struct Address {
  std::array<unsigned char, sizeof(in6_addr)> octets{};
  unsigned bits = 0;  // The prefix length.
};

// "192.168.0.0/16", or an address alone.
std::optional<Address> address_of(std::string_view text) {
  const auto slash = text.find('/');
  const std::string host(text.substr(0, slash));
  const bool v6 = host.find(':') != std::string::npos;
  Address address{{}, v6 ? 128U : 32U};
  if (::inet_pton(v6 ? AF_INET6 : AF_INET, host.c_str(), address.octets.data()) != 1) return {};
  if (slash == std::string_view::npos) return address;
  const auto bits = text.substr(slash + 1);
  unsigned wanted = 0;
  const auto [end, error] = std::from_chars(bits.data(), bits.data() + bits.size(), wanted);
  if (error != std::errc{} || end != bits.data() + bits.size() || wanted > address.bits) return {};
  address.bits = wanted;
  return address;
}

bool lies_in(const Address& address, const Address& network) {
  for (unsigned bit = 0; bit < network.bits; ++bit) {
    const unsigned mask = 0x80U >> (bit % 8);
    if (((address.octets[bit / 8] ^ network.octets[bit / 8]) & mask) != 0) return false;
  }
  return true;
}

bool covers(std::string_view entry, const std::string& host) {
  if (entry == "*") return true;
  if (const auto address = address_of(host)) {
    const auto network = address_of(plain(entry));
    const bool same_family = network && (entry.find(':') == std::string_view::npos) ==
                                            (host.find(':') == std::string::npos);
    return same_family && lies_in(*address, *network);
  }
  while (entry.starts_with('.')) entry.remove_prefix(1);
  const auto domain = plain(entry);
  return !domain.empty() && (host == domain || host.ends_with("." + domain));
}

bool is_listed(std::string_view list, const std::string& host) {
  static constexpr std::string_view kBetween = ", ";
  while (!list.empty()) {
    const auto entry = list.substr(0, list.find_first_of(kBetween));
    if (!entry.empty() && covers(entry, host)) return true;
    list.remove_prefix(std::min(entry.size() + 1, list.size()));
  }
  return false;
}

}  // namespace

bool is_this_machine(const std::string& host) {
  const transport::Endpoint endpoint{plain(host)};
  if (endpoint.is_loopback() || endpoint.is_wildcard()) return true;
  if (endpoint.host.ends_with(".localhost")) return true;
  std::array<char, 256> own{};
  if (::gethostname(own.data(), own.size() - 1) == 0 && endpoint.host == plain(own.data())) {
    return true;
  }
  const auto all = transport::interfaces();
  return std::any_of(all.begin(), all.end(),
                     [&](const auto& one) { return one.host == endpoint.host; });
}

std::string proxy_for(const std::string& scheme, const std::string& host,
                      const Variable& variable) {
  const auto either = [&](const std::string& name) {
    auto value = variable(name);
    // HTTP_PROXY is ignored, because a CGI script receives its client's Proxy header in it.
    const bool upper_too = value.empty() && name != "http_proxy";
    return upper_too ? variable(mapped(name, std::toupper)) : value;
  };
  if (is_listed(either("no_proxy"), plain(host))) return {};
  auto proxy = either(scheme + "_proxy");
  return proxy.empty() ? either("all_proxy") : proxy;
}

}  // namespace headrace::daemon
