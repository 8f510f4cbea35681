// Hosts. A host is a daemon together with the workers that follow it. A worker names its host in
// the tag `headrace.host`. A node without that tag is its own
// host. Pure functions; any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"
#include "headrace/member.h"

namespace headrace {

inline constexpr std::string_view kHostTag = "headrace.host";
inline constexpr std::string_view kServiceTag = "headrace.service";  // systemd runs this daemon.

// The host of the node with this name and these tags.
const std::string& host_of(const std::string& name, const std::map<std::string, std::string>& tags);

// "HOST/NAME" for a worker. The plain name for a daemon, and for a name that already starts so.
std::string display_name(const std::string& host, const std::string& name);
inline std::string display_name(const Member& member) {
  return display_name(member.host, member.name);
}

inline bool is_live(const Member& member) {
  return member.state != "dead" && member.state != "left";
}

// The member with this name, display name or ID. The first 8 or more digits of an ID are enough.
// A live member takes precedence over others of the same name.
// kNotFound: no member matches. kInvalid: several members match.
Result<Member> find_member(const std::vector<Member>& members, std::string_view name);

}  // namespace headrace
