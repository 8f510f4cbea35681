// host:port as settings have it, IPv6 addresses in brackets. Pure; any thread.
#pragma once

#include <string>

#include "headrace/error.h"
#include "nodes/daemon/secrets.h"
#include "transport/endpoint.h"

namespace headrace::daemon {

// kInvalid, naming the text without the secrets that a URL may hold.
inline Result<transport::Endpoint> parse_host_port(const std::string& text) {
  auto endpoint = transport::Endpoint::parse("tcp://" + text);
  if (!endpoint || !check_dialable(*endpoint)) {
    const auto safe = text.find_first_of("@/?#=") == std::string::npos ? text : shown_url(text);
    return fail(Code::kInvalid, "'" + safe + "' is not HOST:PORT, for example 127.0.0.1:514");
  }
  return endpoint;
}

}  // namespace headrace::daemon
