// Selects a proxy from the variables that libcurl documents: http_proxy, all_proxy and no_proxy.
// libcurl would apply them itself, but also to hosts on this machine, and without reporting which
// proxy it chose. Any thread.
#pragma once

#include <functional>
#include <string>

namespace headrace::daemon {

// `host` is a name or an address. A name is not resolved. An IPv6 address may be in brackets.
bool is_this_machine(const std::string& host);

using Variable = std::function<std::string(const std::string& name)>;  // Returns "" if unset.

// Returns the proxy for URLs with this scheme and host, or "" for none.
std::string proxy_for(const std::string& scheme, const std::string& host, const Variable& variable);

}  // namespace headrace::daemon
