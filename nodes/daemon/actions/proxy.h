// Proxies that the environment names, as libcurl documents them: http_proxy, all_proxy, no_proxy.
//
// libcurl would go by these itself, but to this machine, too, and without a word about which it took.
// Any thread.
#pragma once

#include <functional>
#include <string>

namespace headrace::daemon {

// By name or address; a name is not looked up. An IPv6 address may stand in brackets.
bool is_this_machine(const std::string& host);

using Variable = std::function<std::string(const std::string& name)>;  // empty: not set

// The proxy to that host for URLs of that scheme; empty: none.
std::string proxy_for(const std::string& scheme, const std::string& host, const Variable& variable);

}  // namespace headrace::daemon
