#include "transport/dialling/zones.h"

#include <net/if.h>

#include <set>
#include <utility>

#include "headrace/limits/fields.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {

namespace {

struct Zoned {
  std::string_view address;
  std::string_view zone;  // empty: none
};

Zoned split(std::string_view host) {
  const auto percent = host.find('%');
  if (percent == std::string_view::npos) return {host, {}};
  return {host.substr(0, percent), host.substr(percent + 1)};
}

// Those over which link-local addresses are reached.
std::set<std::string> links() {
  std::set<std::string> names;
  for (auto& interface : interfaces()) {
    if (interface.link_local && !interface.loopback) names.insert(std::move(interface.name));
  }
  return names;
}

}  // namespace

bool Zones::saw(std::string_view source) {
  const auto [address, zone] = split(source);
  if (zone.empty()) return false;
  const auto known = seen_.find(address);
  if (known != seen_.end()) return std::exchange(known->second, std::string(zone)) != zone;
  return seen_.size() < limits::kMembers && seen_.emplace(address, zone).second;
}

Endpoint Zones::here(const Endpoint& told) const {
  if (!told.is_link_local()) return told;
  auto [address, zone] = split(told.host);
  const auto seen = seen_.find(address);
  std::string interface(seen != seen_.end() ? seen->second : zone);
  if (interface.empty() || ::if_nametoindex(interface.c_str()) == 0) {
    const auto possible = links();
    if (possible.size() == 1) interface = *possible.begin();
  }
  auto endpoint = told;
  endpoint.host = std::string(address) + (interface.empty() ? "" : "%" + interface);
  return endpoint;
}

Result<void> check_zone(const Endpoint& given) {
  if (!given.is_link_local()) return {};
  const std::string zone(split(given.host).zone);
  if (!zone.empty() && ::if_nametoindex(zone.c_str()) != 0) return {};
  std::string names;
  for (const auto& name : links()) names += (names.empty() ? "" : ", ") + name;
  const auto wrong =
      zone.empty() ? "is link-local but names no interface" : "names no interface of this machine";
  return fail(Code::kInvalid, "endpoint \"" + given.text() + "\" " + wrong +
                                  ": write it as tcp://[fe80::1%eth0]:7420; interfaces with a "
                                  "link-local address: " +
                                  (names.empty() ? "none" : names));
}

}  // namespace headrace::transport
